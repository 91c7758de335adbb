{% materialization source, adapter='weir' %}
  {{ return(weir_define('table', 'CREATE OR REPLACE TABLE ' ~ this ~ ' ' ~ (sql.rstrip().rstrip(';') ~ '\nCASCADE' if weir_cascades() else sql))) }}
{% endmaterialization %}

{% materialization view, adapter='weir' %}
  {{ return(weir_define('view', create_view_as(this, sql))) }}
{% endmaterialization %}

{% materialization materialized_view, adapter='weir' %}
  {{ return(weir_define('materialized_view', get_create_materialized_view_as_sql(this, sql))) }}
{% endmaterialization %}

{% materialization table, adapter='weir' %}
  {{ return(weir_define('materialized_view', get_create_materialized_view_as_sql(this, sql))) }}
{% endmaterialization %}

{% materialization sink, adapter='weir' %}
  {{ return(weir_define('external', weir_create_sink(this, sql))) }}
{% endmaterialization %}

{% materialization seed, adapter='weir' %}
  {% set table = load_agate_table() %}
  {% do store_result('agate_table', response='OK', agate_table=table) %}
  {% set query = adapter.seed_query(table, config.get('column_types') or {}) %}
  {{ return(weir_define('materialized_view', get_create_materialized_view_as_sql(this, query), table.rows | length)) }}
{% endmaterialization %}

{% materialization incremental, adapter='weir' %}
  {% do exceptions.raise_compiler_error("dbt-weir does not support incremental models; use materialized_view, which Weir updates incrementally") %}
{% endmaterialization %}

{% materialization snapshot, adapter='weir' %}
  {% do exceptions.raise_compiler_error("dbt-weir does not support snapshots; write the changes of a view to a sink instead") %}
{% endmaterialization %}
