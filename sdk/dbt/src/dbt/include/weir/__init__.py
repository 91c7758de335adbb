"""The macros of dbt-weir."""

import os

PACKAGE_PATH = os.path.dirname(__file__)
