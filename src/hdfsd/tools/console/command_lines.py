"""Data. The options of the commands that take long to import. Completion reads them here."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.command_syntax import Argument, Option, Source, Syntax
from hdfsd.tools.console import fsck_options

DOCTOR = Syntax(
    Option("--json", description="print JSON"),
    Option("--offline", description="check the configuration only, and ask no daemon"),
    Option(
        "--ignore",
        Argument("RULE"),
        repeated=True,
        description="leave out what this rule finds; findings show its name",
    ),
    Option(
        "--timeout",
        Argument("SECONDS"),
        description="the time limit for each answer (default: 3); daemons are asked in parallel",
    ),
)

OK_TO_STOP = Syntax(
    DOCTOR.options["--json"],
    Option(
        "--wait",
        Argument("SECONDS"),
        description="ask again until the answer is yes, at most this long",
    ),
    DOCTOR.options["--timeout"],
    Argument("HOST...", repeated=True),
)

_JOURNALS = (
    Option("--json"),
    Option("-ns", Argument("NAMESERVICE")),
    Option("--journal", Argument("ID")),
    Argument("SOURCE", Source.LOCAL_FILES, optional=True, repeated=True),
)
_MEMBERS = (Option("--json"), Option("-ns", Argument("NAMESERVICE")))
_NODES = Argument("HOST:PORT", repeated=True)
JOURNAL = Syntax(
    commands={
        "verify": Syntax(
            *_JOURNALS,
            description="checks every checksum and txid, compares the copies, and shows what a"
            " majority holds",
        ),
        "recover": Syntax(
            Option("--dry-run", required=True),
            *_JOURNALS,
            description="explains step by step what a recovery would decide",
        ),
        "salvage": Syntax(
            Option("--accept-loss"),
            Argument("DIRECTORY", Source.LOCAL_FILES),
            description="gives up the damaged end of a stopped JournalNode's journal",
        ),
        "members": Syntax(
            *_MEMBERS, description="shows the JournalNodes, and an unfinished change"
        ),
        "add": Syntax(*_MEMBERS, _NODES, description="adds running, empty JournalNodes"),
        "remove": Syntax(*_MEMBERS, _NODES, description="retires JournalNodes"),
        "replace": Syntax(
            *_MEMBERS,
            Argument("OLD NEW", repeated=True),
            description="retires each OLD JournalNode and adds the NEW one",
        ),
        "resume": Syntax(*_MEMBERS, description="finishes an interrupted change"),
        "undo": Syntax(*_MEMBERS, description="stops an unfinished change and keeps the members"),
    }
)

MIGRATE = Syntax(
    commands={
        "check": Syntax(
            Option("--json", description="print JSON"),
            Option(
                "--image",
                Argument("FILE", Source.LOCAL_FILES),
                description="the image to read (default: the newest in dfs.namenode.name.dir)",
            ),
            Option(
                "--memory",
                Argument("SIZE"),
                description="the most that the rehearsal takes (never above 3/4 of what is free)",
            ),
            Option("--no-rehearsal", description="do not load the namespace"),
        )
    }
)

USAGE_REPORT = Syntax(
    DOCTOR.options["--json"],
    Option(
        "--image",
        Argument("FILE", Source.LOCAL_FILES),
        description="read this image, or the newest in this directory, and ask no cluster",
    ),
    Option(
        "--since",
        Argument("IMAGE", Source.LOCAL_FILES),
        description="also show what has grown since an older image, or an age such as 7d",
    ),
    Option("--top", Argument("N"), description="the number of rows in each list (default: 10)"),
    Option(
        "--small", Argument("SIZE"), description="files below this size are small (default: 1m)"
    ),
    Argument("PATH", Source.PATHS, optional=True),
)

RESTORED_ROLES = ("namenode", "journalnode", "kms")
_BACKUP = (
    Argument("DIR", Source.LOCAL_FILES),
    Option(
        "--passphrase-file",
        Argument("FILE", Source.LOCAL_FILES),
        description="the file with the passphrase that encrypts the backup",
    ),
    Option("--json", description="print JSON"),
)
_ONE_NAMESERVICE = Option(
    "--nameservice", Argument("ID", Source.NAMESERVICES), description="only this nameservice"
)
BACKUP = Syntax(
    commands={
        "create": Syntax(
            *_BACKUP,
            _ONE_NAMESERVICE,
            Option("--image-txid", Argument("TXID"), description="start from this older image"),
            Option(
                "--kms-conf",
                Argument("CONFDIR", Source.LOCAL_FILES),
                description="the directory of kms-site.xml, if it is not that of the site files",
            ),
            Option("--without-keys", description="leave out the key store of this machine"),
            description="Saves the metadata of a running cluster in a new directory.",
        ),
        "verify": Syntax(
            *_BACKUP,
            Option("--without-keys", description="succeed even if keys of zones are missing"),
            description="Checks every file of a backup, and loads its namespaces.",
        ),
        "restore": Syntax(
            *_BACKUP,
            _ONE_NAMESERVICE,
            Option(
                "--role",
                Argument("ROLE", RESTORED_ROLES),
                description="fill the empty directories of this namenode, journalnode or kms",
            ),
            Option(
                "--to",
                Argument("NEWDIR", Source.LOCAL_FILES),
                description="unpack everything into a new directory instead",
            ),
            Option("--before-txid", Argument("TXID"), description="stop before this transaction"),
            Option(
                "--before-time",
                Argument("TIME"),
                description="stop before this time, such as 2026-03-01T14:05Z",
            ),
            Option("--yes", description="write the files"),
            description="Shows what a restore would lose, and with --yes restores the backup.",
        ),
    }
)

_FILE, _VALUE = Argument("<arg>", Source.LOCAL_FILES), Argument("<arg>")
HELP = Option("-h", alias="--help", description="this text")

# The options are in the order of Hadoop's parser, in which its errors name them.
OEV = Syntax(
    Option(
        "-o",
        _FILE,
        alias="--outputFile",
        required=True,
        description="where to write; an existing file is overwritten",
    ),
    Option(
        "-i",
        _FILE,
        alias="--inputFile",
        required=True,
        description="the edit log; a name that ends in .xml (in any case) is\n"
        "read as XML, every other as binary",
    ),
    Option(
        "-p",
        Argument("<arg>", ("xml", "binary", "stats")),
        alias="--processor",
        description="what to write: xml (default), binary (from XML only),\n"
        "or stats (how often each operation occurs)",
    ),
    Option("-v", alias="--verbose", description="print the file names, and the output as well"),
    Option("-f", alias="--fix-txids", description="renumber the transactions without gaps"),
    Option("-r", alias="--recover", description="skip damaged parts of a binary log"),
    HELP,
)

OIV_PROCESSORS: Mapping[str, str] = {
    "XML": "write everything that the image contains",
    "ReverseXML": "make an image of such an XML file, and an .md5 file for it",
    "FileDistribution": "count the files by size",
    "Delimited": "write one line for each file and directory",
    "Parquet": "write one typed row for each inode, for DuckDB or Spark",
    "DetectCorruption": "list directories whose children are missing",
    "Web": "serve the image through WebHDFS, read-only, without protection",
}
OIV_COMMON = (
    Option(
        "-i",
        _FILE,
        alias="--inputFile",
        required=True,
        description="the image; for ReverseXML, the XML file",
    ),
    Option(
        "-o",
        _FILE,
        alias="--outputFile",
        description="where to write; an existing file is overwritten\n(default: standard output)",
    ),
    Option(
        "-p",
        Argument("<arg>", tuple(OIV_PROCESSORS)),
        alias="--processor",
        description="what to do (default: Web):",
    ),
)
OIV_BY_PROCESSOR: Mapping[str, tuple[Option, ...]] = {
    "FileDistribution": (
        Option(
            "-maxSize",
            _VALUE,
            description="larger files are counted together, in bytes (default: 128 GB)",
        ),
        Option("-step", _VALUE, description="size of a range in bytes (default: 2 MB)"),
        Option("-format", description="show ranges with units"),
    ),
    "Delimited and DetectCorruption": (
        Option("-delimiter", _VALUE, description="text between the columns (default: a tab)"),
    ),
    "Delimited, DetectCorruption and Parquet": (
        Option(
            "-t",
            _FILE,
            alias="--temp",
            description="keep intermediate data in this new directory instead of in memory",
        ),
    ),
    "Delimited": (
        Option("-sp", description="add the storage policy"),
        Option("-ec", description="add the erasure-coding policy"),
        Option(
            "-m",
            _VALUE,
            alias="--multiThread",
            description="number of processes that write the lines; needs -o",
        ),
    ),
    "Web": (
        Option("-addr", _VALUE, description="HOST:PORT to listen on (default: localhost:5978)"),
    ),
}
OIV = Syntax(
    *OIV_COMMON,
    HELP,
    *(option for options in OIV_BY_PROCESSOR.values() for option in options),
)

SYNTAXES: Mapping[str, Syntax] = {
    "backup": BACKUP,
    "doctor": DOCTOR,
    "fsck": fsck_options.SYNTAX,
    "journal": JOURNAL,
    "migrate": MIGRATE,
    "oev": OEV,
    "oiv": OIV,
    "ok-to-stop": OK_TO_STOP,
    "usage": USAGE_REPORT,
}
