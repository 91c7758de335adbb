{# Runs the statement of a model. The server compares it with the existing definition, and rebuilds only what has changed. #}
{% macro weir_define(type, definition, seed_rows=none) %}
  {% if this.schema != target.schema %}
    {% do exceptions.raise_compiler_error("dbt-weir does not support custom schemas: expected " ~ target.schema ~ ", got " ~ this.schema) %}
  {% endif %}
  {% if config.get('grants') or (config.get('contract') and config.get('contract').enforced) %}
    {% do exceptions.raise_compiler_error("dbt-weir does not support grants or enforced contracts") %}
  {% endif %}
  {% do weir_run_hooks(pre_hooks) %}
  {% set existing = load_cached_relation(this) %}
  {% if existing is not none and existing.type != type %}
    {% do adapter.drop_relation(existing, weir_cascades()) %}
  {% endif %}
  {% call statement('main') %}{{ definition }}{% endcall %}
  {% if seed_rows is not none %}
    {% do adapter.await_seed(this, seed_rows) %}
  {% endif %}
  {% do weir_run_hooks(post_hooks) %}
  {{ return({'relations': [this.incorporate(type=type)]}) }}
{% endmacro %}

{% macro weir_run_hooks(hooks) %}
  {% for hook in hooks %}
    {% do run_hooks([{'sql': hook.get('sql'), 'transaction': true}]) %}
  {% endfor %}
{% endmacro %}

{% macro weir_cascades() %}
  {{ return(config.get('cascade', false) or should_full_refresh()) }}
{% endmacro %}

{% macro weir_header() -%}
  {% for key, value in (config.get('settings') or {}) | dictsort -%}
    SET {{ adapter.string_literal(key) }} = {{ adapter.string_literal(value) }};
  {% endfor -%}
  {{ config.get('sql_header') or '' }}
{%- endmacro %}

{% macro weir_options() -%}
  {% for key, value in (config.get('options') or {}) | dictsort -%}
    {{ 'WITH (' if loop.first }}{{ adapter.string_literal(key) }} = {{ adapter.string_literal(value) }}{{ ')' if loop.last else ', ' }}
  {%- endfor %}
{%- endmacro %}

{% macro weir__create_view_as(relation, sql) -%}
  CREATE OR REPLACE VIEW {{ relation }} {{ 'CASCADE' if weir_cascades() }} AS {{ sql }}
{%- endmacro %}

{% macro weir__get_create_materialized_view_as_sql(relation, sql) -%}
  {{ weir_header() }}
  CREATE OR REPLACE MATERIALIZED VIEW {{ relation }} {{ weir_options() }} {{ 'CASCADE' if weir_cascades() }} AS {{ sql }}
{%- endmacro %}

{% macro weir_create_sink(relation, sql) -%}
  {% set key = config.get('primary_key') or [] -%}
  {% set name = adapter.quote(relation.identifier) -%}
  {{ weir_header() }}
  CREATE TEMPORARY TABLE {{ name }} (
    {%- for column in adapter.describe_query(sql, weir_header()) %}{{ ', ' if not loop.first }}{{ column.quoted }} {{ column.dtype }}{% endfor %}
    {%- for column in ([key] if key is string else key) -%}
      , {{ 'PRIMARY KEY (' if loop.first }}{{ adapter.quote(column) }}{{ ') NOT ENFORCED' if loop.last }}
    {%- endfor -%}
  ) {{ weir_options() }};
  CREATE OR REPLACE PIPELINE {{ name }} AS INSERT INTO {{ name }} {{ sql | trim }}
{%- endmacro %}

{% macro weir__create_table_as(temporary, relation, sql) %}
  {% do exceptions.raise_compiler_error("dbt-weir cannot store a one-time result, which snapshots and store_failures require") %}
{% endmacro %}

{% macro weir__current_timestamp() -%}
  CURRENT_TIMESTAMP
{%- endmacro %}
