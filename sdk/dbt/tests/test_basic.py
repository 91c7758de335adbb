"""The basic suite of dbt-tests-adapter. docs/sql/dbt.md lists the classes that do not apply."""

from typing import Any

from dbt.tests.adapter.basic.test_adapter_methods import BaseAdapterMethod
from dbt.tests.adapter.basic.test_base import BaseSimpleMaterializations
from dbt.tests.adapter.basic.test_empty import BaseEmpty
from dbt.tests.adapter.basic.test_ephemeral import BaseEphemeral
from dbt.tests.adapter.basic.test_generic_tests import BaseGenericTests
from dbt.tests.adapter.basic.test_singular_tests import BaseSingularTests
from dbt.tests.adapter.basic.test_singular_tests_ephemeral import BaseSingularTestsEphemeral
from dbt.tests.adapter.basic.test_table_materialization import BaseTableMaterialization
from dbt.tests.adapter.basic.test_validate_connection import BaseValidateConnection
from dbt.tests.util import check_relation_types, check_relations_equal, run_dbt


class TestAdapterMethod(BaseAdapterMethod):
    pass


class TestEmpty(BaseEmpty):
    pass


class TestEphemeral(BaseEphemeral):
    pass


class TestGenericTests(BaseGenericTests):
    pass


class TestSingularTests(BaseSingularTests):
    pass


class TestSingularTestsEphemeral(BaseSingularTestsEphemeral):
    pass


class TestTableMaterialization(BaseTableMaterialization):
    pass


class TestValidateConnection(BaseValidateConnection):
    pass


class TestSimpleMaterializations(BaseSimpleMaterializations):
    """Adapted: seeds and tables are materialized views, and an incremental model is rejected."""

    def test_base(self, project: Any) -> None:
        assert len(run_dbt(["seed"])) == 1
        assert len(run_dbt()) == 3
        stored = "materialized_view"
        types = {"base": stored, "view_model": "view", "table_model": stored, "swappable": stored}
        check_relation_types(project.adapter, types)
        assert project.run_sql("select count(*) from base", fetch="one") == [10]
        check_relations_equal(project.adapter, list(types))
        catalog = run_dbt(["docs", "generate"])
        assert (len(catalog.nodes), len(catalog.sources)) == (4, 1)
        for kind in ("view", stored):
            run_dbt(["run", "-s", "swappable", "--vars", f"materialized_var: {kind}"])
            check_relation_types(project.adapter, types | {"swappable": kind})
        [result] = run_dbt(["run", "-s", "swappable", "--vars", "materialized_var: incremental"], expect_pass=False)
        assert "does not support incremental models" in result.message
