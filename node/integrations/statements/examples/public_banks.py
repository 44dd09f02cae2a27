"""Measures how many public bank exports Onsale reads, and checks each result against a second, simpler reader.

Usage: public_banks.py BANKS CHECKOUT

BANKS is the built example `banks`, and CHECKOUT is a clone of github.com/BananaAccounting/Switzerland.
It fails if the readers disagree about a day's sums or about the balances, or if fewer than nine in ten files are read.
"""

import csv
import io
import itertools
import json
import re
import subprocess
import sys
from collections import Counter
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Any, NamedTuple

# Accounting programs, card issuers and a payment app.
NOT_BANKS = "bexio|infoniqa|SmartBusiness|corner_card|swisscard|viseca|twint"
# The mappings that a person would enter, by part of the file's name.
RULES = {
    "bancastato_example_format1_20141209": "6=amount",
    "bcv_example_format1_20260608": "2=text",
    "csv_example_format1_20080304": "1=date 2=text 3=amount 4=balance",
    "creditsuisse_example_format1_20111109": "3=debit 4=credit",
    "creditsuisse_example_format3_20171103": "4=debit 5=credit",
    "migrosbank_example_formatCC1": "5=amount_inverted",
    "postfinance_example_format1_20121101-B": "1=date 2=text 3=credit 4=debit 6=balance",
    "postfinance_example_format1_20170731": "1=text 2=date 3=amount",
    "postfinance_example_format4_20230509": "2=text 5=ignore",
    "ubs_example_formatCc1": "1=ignore 2=ignore 4=date 7=ignore 11=debit 12=credit",
    "yuh_example": "3=text 14=ignore",
}
# The second reader's headings. A file without any has the columns that its rules give.
HEADINGS = {
    "booked": r"booking ?date|buchungsdatum|dat.*(de compta|di conta|registra|d.écrit).*",
    "date": r".*(dat|booked|buchung$).*",
    "credit": r"(gutschrift|cr.+dit(?!or)|accredit|importo di accr|montant cr)(?!.*(/|currency)).*",
    "debit": r"(belastung|lastschrift|d.+bit|addebit|importo di add|montant déb)(?!.*(/|currency)).*",
    "amount": r"betrag|importo|montant|amount|quantit.*|.*(debit|transaction|paid).amount|.*ionsbetrag|.*la transa.*",
    "balance": r"(saldo|solde|balance).*",
}


class Entry(NamedTuple):
    day: date | None
    amount: int
    balance: int | None


def cents(text: str) -> int | None:
    text = re.sub(r"[^-+\w.,]", "", text)
    if re.search(r",\d\d?$", text):
        text = text.replace(".", "").replace(",", ".")
    text = text.replace(",", "")
    return int(Decimal(text) * 100) if re.fullmatch(r"[-+]?\d+(\.\d+)?", text) else None


def day_of(text: str, is_month_first: bool) -> date | None:
    if found := re.match(r"(\d{4})-?(\d\d)-?(\d\d)", text):
        return date(*map(int, found.groups()))
    if found := re.match(r"(\d\d?)[./](\d\d?)[./](\d+)", text):
        day, month, year = map(int, found.groups())
        return date(2000 + year % 100, *((day, month) if is_month_first else (month, day)))
    return None


def find_columns(row: list[str]) -> dict[str, int]:
    columns = {}
    for field, pattern in HEADINGS.items():
        if found := [at for at, cell in enumerate(row) if re.fullmatch(pattern, cell.lower())]:
            columns[field] = found[0]
    return columns if "date" in columns and columns.keys() & {"credit", "amount"} else {}


def read_independently(file: Path, rules: list[str]) -> tuple[list[Entry], bool]:
    """Returns the entries, and whether they agree with the file's balances."""
    try:
        text = file.read_text("utf-16" if file.read_bytes().startswith(b"\xff\xfe") else "utf-8-sig")
    except UnicodeError:
        text = file.read_text("latin-1")
    tables = [
        [[cell.strip() for cell in row] for row in csv.reader(io.StringIO(text), delimiter=it, skipinitialspace=True)]
        for it in ";,\t"
    ]
    headed = (
        (rows[at + 1 :], find_columns(row)) for rows in tables for at, row in enumerate(rows[:30]) if len(row) > 2
    )
    by_position = {field: int(at) - 1 for at, _, field in (it.partition("=") for it in rules) if at.isdigit()}
    rows, columns = next((it for it in headed if it[1]), (tables[0], by_position))
    is_month_first = bool(re.search(r"(?m)^\d\d?/(1[3-9]|[23]\d)/", text))
    sign = -1 if "amount_inverted" in by_position else 1
    entries = []
    for row in rows:
        cells = {field: row[at] for field, at in columns.items() if at < len(row)}
        credit, debit, amount, balance = (cents(cells.get(it, "")) for it in ("credit", "debit", "amount", "balance"))
        change = (credit or 0) - abs(debit or 0) if "credit" in columns else sign * (amount or 0)
        day = day_of(cells.get("booked", cells.get("date", "")), is_month_first)
        if (day and change) or (balance is not None and (day or change)):
            entries.append(Entry(day, change, balance))
    labels = (
        "anfangssaldo|opening balance|solde initial|saldo iniziale",
        "schlusssaldo|closing balance|solde final|saldo finale",
    )
    opening, closing = (re.search(rf"(?im)^(?:{it}):?;+([-\d.]+)", text) for it in labels)
    if opening and closing and (Decimal(closing[1]) - Decimal(opening[1])) * 100 != sum(it.amount for it in entries):
        return entries, False
    return entries, is_consistent(entries)


def is_consistent(entries: list[Entry]) -> bool:
    """Returns whether the amounts lead from the first running balance to the last, in either order."""
    for ordered in (entries, entries[::-1]):
        sums = itertools.accumulate(it.amount for it in ordered)
        starts = {
            it.balance: it.balance - total for it, total in zip(ordered, sums, strict=True) if it.balance is not None
        }
        if len(set(starts.values())) <= 1:
            return True
    return False


def daily_sums(bookings: list[tuple[str, int]]) -> Counter[tuple[str, bool]]:
    sums: Counter[tuple[str, bool]] = Counter()
    for day, amount in bookings:
        sums[day, amount > 0] += amount
    return sums


def run(program: str, file: Path, rules: list[str]) -> dict[str, Any]:
    result: dict[str, Any] = json.loads(subprocess.check_output([program, file, "CHF", *rules]))
    return result


def measure(program: str, file: Path) -> tuple[str, str]:
    """Returns a file's outcome, and the first error."""
    rules = next((it.split() for name, it in RULES.items() if name in file.name), [])
    unaided = run(program, file, [])
    # The publisher has scrambled words, and currency codes with them.
    for column in unaided["reading"]["mapping"]["columns"]:
        if column["field"] == "currency":
            rules += [f"{column['number']}:{it['text']}=CHF" for it in column["values"] if not it["meaning"]]
    result = run(program, file, rules) if rules else unaided
    errors, balances = result["errors"], result["reading"]["balances"]
    if rules and not unaided["errors"]:
        return "MISREAD", "it needs a mapping, but did not ask for one"
    if errors:
        return "rows refused", errors[0]
    entries, adds_up = read_independently(file, rules)
    expected = daily_sums([(str(it.day), it.amount) for it in entries if it.day])
    if not expected or daily_sums([(day, amount) for day, amount, _ in result["bookings"]]) != expected:
        return "MISREAD", "the sums of a day differ"
    if adds_up == (balances == "differ"):
        return "MISREAD", "the two readers disagree about the balances"
    note = result["reading"]["notes"][-1] if balances == "differ" else ""
    return f"read {'with a mapping' if rules else 'unaided'}, balances: {balances}", note


def main() -> None:
    program, checkout = sys.argv[1:]
    outcomes: Counter[str] = Counter()
    for file in sorted(Path(checkout).glob("ImportApps/*/test/testcases/*.[cC][sS][vV]")):
        if not re.search(NOT_BANKS, file.parts[-4]):
            outcome, error = measure(program, file)
            outcomes[outcome] += 1
            if error:
                print(f"{file.name}: {outcome}: {error}")
    for outcome, count in sorted(outcomes.items()):
        print(f"{count:4} {outcome}")
    read = sum(count for outcome, count in outcomes.items() if outcome.startswith("read"))
    print(f"{read} of {outcomes.total()} files were read")
    sys.exit(not read or outcomes["MISREAD"] > 0 or read * 10 < outcomes.total() * 9)


if __name__ == "__main__":
    main()
