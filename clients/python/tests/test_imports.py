"""The modules of the library import each other in one direction, even for their types."""

import ast
import unittest
from graphlib import TopologicalSorter
from pathlib import Path

import tenure


class ImportTest(unittest.TestCase):
    def test_no_module_is_part_of_a_cycle(self) -> None:
        imports = {
            path.stem: {
                node.module
                for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
                if isinstance(node, ast.ImportFrom) and node.level
            }
            for path in Path(tenure.__file__).parent.glob("*.py")
        }
        self.assertIn("_hold", imports["_request"])
        TopologicalSorter(imports).prepare()  # It raises CycleError with the modules of a cycle.
