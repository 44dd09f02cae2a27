"""Shows that the checks of the documentation fail when they should."""

import unittest
from pathlib import Path

import links
import tutorials
import wording


class Links(unittest.TestCase):
    def test_missing_pages_headings_and_index_entries_are_reported(self):
        files = {
            "docs/README.md": "[`a`](a.md#set-up-tls) [b](a.md#comment) [c](c.md) `[d](d.md)` [e](https://example.org)",
            "docs/a.md": "## Set up `TLS`\n```sh\n# comment\n```\n[sources](../node)",
            "docs/b.md": "",
            "node/main.rs": "// See docs/a.md and config/gone.md.",
        }
        self.assertEqual(
            list(links.problems(files)),
            [
                "docs/README.md: docs/a.md has no heading #comment",
                "docs/README.md: docs/c.md does not exist",
                "docs/README.md: no link to docs/b.md",
                "node/main.rs: config/gone.md does not exist",
            ],
        )


class Wording(unittest.TestCase):
    def test_text_for_users_is_checked(self):
        for path, content in [
            ("docs/a.md", "Title\nEmpty the folder."),
            ("docs/a.md", "\nSee [folder](a.md)."),
            ("node/a.rs", 'let quote = \'"\';\nbail!("no folder: {error}");'),
            ("node/a.rs", '\nr#"the "data" folder"#'),
            ("node/en.json", '{\n"folder": "Choose a folder"}'),
            ("proto/a.proto", "\n// The folder"),
        ]:
            self.assertEqual(list(wording.problems(path, content)), [f'{path}:2: write "directory", not "folder"'])

    def test_wire_names_code_and_ordinary_words_pass(self):
        for path, content in [
            ("docs/a.md", "`folder`, --news, FolderLost, folder-lost.md, tls.folder; a clerk recommends the till"),
            ("node/a.rs", '// The `folder`\nlet keyboard = format!("in {folder}", get("folder"), Byline::default());'),
            ("docs/a.md", "The buyer is told."),
        ]:
            self.assertEqual(list(wording.problems(path, content)), [])

    def test_comments_and_identifiers_are_checked(self):
        for path, content in [
            ("node/tests/a.rs", "/// What the node has told."),
            ("node/a.rs", "pub struct SpareFolder;"),
            ("node/a.rs", "let (count, mut told) = call();"),
            ("node/a.rs", "fn open(id: u64, folder: &Path) {}"),
            ("node/a.rs", "struct A { id: u8, told: u8 }"),
            ("node/a.rs", "pub struct A { pub folder: PathBuf }"),
            ("node/a.rs", "call().map(|told| 1)"),
            ("node/a.rs", "let byline = Byline::default();"),
            ("node/a.js", "/* Starts anew. */"),
            ("node/a.mjs", "const userWishes = 1;"),
            (".ci/a.py", "TOLD_LIMIT = 1"),
            (".ci/a.py", "# Whoever calls."),
        ]:
            self.assertEqual(len(wording.problems(path, content)), 1, content)


class Tutorials(unittest.TestCase):
    def run_page(self, commands, expected):
        page = f"```sh\nseats=12\n```\n```sh\n{commands}\n```\nIt prints:\n```text\n{expected}\n```\n"
        return "".join(tutorials.problems(page, Path("/bin/echo")))

    def test_blocks_share_a_shell_and_output_may_have_wildcards(self):
        self.assertEqual(self.run_page("onsale sold $seats of 40 seats", "sold   12 of … seats"), "")

    def test_other_output_fails(self):
        self.assertIn("did not print:\nsold 13", self.run_page("onsale sold $seats", "sold 13"))

    def test_failed_command_fails(self):
        self.assertIn("failed", self.run_page("false | cat\nonsale sold", ""))


if __name__ == "__main__":
    unittest.main()
