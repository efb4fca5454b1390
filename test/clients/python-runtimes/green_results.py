"""Prints the outcomes of a greenlet that has returned, has failed, was killed, and is still running."""

import sys
from importlib import import_module

from tenure._results import outcome_of

library = import_module(sys.argv[1])
greenlets = [library.spawn(*call) for call in [(int, "1"), (int, "a"), (library.sleep, 60), (library.sleep, 60)]]
library.sleep(0.01)
greenlets[2].kill()
print(*(outcome_of(greenlet, []) for greenlet in greenlets))
