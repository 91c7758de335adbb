"""The dbt adapter for Weir."""

from dbt.adapters.base import AdapterPlugin
from dbt.adapters.weir.adapter import WeirAdapter
from dbt.adapters.weir.connections import WeirCredentials
from dbt.include.weir import PACKAGE_PATH

Plugin = AdapterPlugin(adapter=WeirAdapter, credentials=WeirCredentials, include_path=PACKAGE_PATH)
