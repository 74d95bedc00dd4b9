from hdfsd.tools.doctor.findings import Severity, advice, critical, warning


def test_the_most_urgent_comes_first() -> None:
    found = [advice("a", "", ""), critical("b", "", ""), warning("c", "", "")]
    assert [f.subject for f in sorted(found, key=lambda f: f.severity)] == ["b", "c", "a"]


def test_a_finding_for_programs() -> None:
    assert critical("nn1", "it is gone", "start it").as_json() == {
        "severity": "critical",
        "rule": "",
        "subject": "nn1",
        "problem": "it is gone",
        "remedy": "start it",
    }
    assert Severity.ADVICE > Severity.WARNING
