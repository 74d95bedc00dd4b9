"""Core. Path resolution, and the checks of permissions and quotas. Read `resolve` first."""
