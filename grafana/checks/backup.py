"""The drill of the backup's alarms."""

import re
import subprocess
import time
from typing import Any


def onsale(drill: Any, *words: str) -> None:
    """Runs a command that needs no node, and shows what it says."""
    drill.say("$ onsale " + " ".join(words))
    done = subprocess.run([drill.onsale, *words], capture_output=True, text=True, check=False)
    for line in (done.stdout + done.stderr).splitlines():
        drill.say(f"    {line}")


def backup_fails(drill: Any) -> None:
    """Takes the store away from a three-day-old backup that has had no drill: BackupUndrilled, BackupBehind."""
    place, away = drill.directory / "backup", drill.directory / "away"
    claim = place / "cluster"
    for node in 1, 2, 3:
        # The drill edits the claim, which must therefore be plain.
        drill.set(node, backup__to=f'"{place}"', backup__encrypt="false")
        drill.again(node)
    drill.wait(60, "the backup begins", claim.exists)
    drill.say("the backup is made to look three days old")
    begun_ms = int((time.time() - 3 * 86400) * 1000)
    claim.write_text(re.sub(r"begun_ms \d+", f"begun_ms {begun_ms}", claim.read_text()))
    drill.until("max(onsale_backup_drill_age_seconds)", lambda age: age > 2 * 86400)

    drill.say("replacing the backup directory with a file")
    place.rename(away)
    place.touch()
    drill.until_burns("BackupBehind", "BackupUndrilled")
    drill.show("onsale_backup_lag_seconds")
    drill.show("onsale_backup_failures_total")
    place.unlink()
    away.rename(place)
    drill.until_over("BackupBehind")
    drill.show("onsale_backup_holes_total")
    onsale(drill, "verify-backup", "--from", str(place))
    onsale(drill, "backup-drill", "--config", str(drill.data / "node-1.toml"))
    drill.until_over("BackupUndrilled")
