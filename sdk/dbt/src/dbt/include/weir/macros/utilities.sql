{# dbt's cross-database macros. A macro is omitted if its default works in Weir's SQL. #}

{% macro weir__any_value(expression) -%}
  MIN({{ expression }})
{%- endmacro %}

{% macro weir__array_concat(array_1, array_2) -%}
  ARRAY_CONCAT({{ array_1 }}, {{ array_2 }})
{%- endmacro %}

{% macro weir__array_construct(inputs, data_type) -%}
  {% if inputs -%}
    ARRAY[{{ inputs | join(', ') }}]
  {%- else -%}
    ARRAY_REMOVE(ARRAY[CAST(NULL AS {{ data_type }})], CAST(NULL AS {{ data_type }}))
  {%- endif %}
{%- endmacro %}

{% macro weir__cast_bool_to_text(field) -%}
  LOWER(CAST({{ field }} AS STRING))
{%- endmacro %}

{% macro weir__safe_cast(field, type) -%}
  TRY_CAST({{ field }} AS {{ type }})
{%- endmacro %}

{% macro weir__length(expression) -%}
  CHAR_LENGTH({{ expression }})
{%- endmacro %}

{% macro weir__split_part(string_text, delimiter_text, part_number) -%}
  {% set parts = 'SPLIT(' ~ string_text ~ ', ' ~ delimiter_text ~ ')' -%}
  {% set index = 'CASE WHEN (' ~ part_number ~ ') < 0 THEN CARDINALITY(' ~ parts ~ ') + 1 ELSE 0 END + (' ~ part_number ~ ')' -%}
  ARRAY_JOIN(CASE WHEN {{ index }} > 0 THEN ARRAY_SLICE({{ parts }}, {{ index }}, {{ index }}) ELSE ARRAY_SLICE({{ parts }}, 2, 1) END, '')
{%- endmacro %}

{% macro weir__listagg(measure, delimiter_text, order_by_clause, limit_num) -%}
  {% if limit_num -%}
    ARRAY_JOIN(ARRAY_SLICE(ARRAY_AGG({{ measure }} {{ order_by_clause or '' }}), 1, {{ limit_num }}), {{ delimiter_text }})
  {%- else -%}
    LISTAGG({{ measure }}, {{ delimiter_text }}){{ ' WITHIN GROUP (' ~ order_by_clause ~ ')' if order_by_clause }}
  {%- endif %}
{%- endmacro %}

{% macro weir__date(year, month, day) -%}
  DATE '{{ modules.datetime.date(year, month, day).isoformat() }}'
{%- endmacro %}

{% macro weir__dateadd(datepart, interval, from_date_or_timestamp) -%}
  {% set time = from_date_or_timestamp | string | trim -%}
  {% set keeps_type = datepart | lower in ['day', 'week', 'month', 'quarter', 'year'] and not time.startswith("'") -%}
  TIMESTAMPADD({{ datepart }}, {{ interval }}, {{ time if keeps_type else 'CAST(' ~ time ~ ' AS TIMESTAMP(6))' }})
{%- endmacro %}

{# Weeks start on Monday, as in PostgreSQL. FLOOR starts them on Sunday. #}
{% macro weir__date_trunc(datepart, date) -%}
  {% set time = 'CAST(' ~ date ~ ' AS TIMESTAMP(6))' -%}
  {% if datepart | lower == 'week' -%}
    TIMESTAMPADD(DAY, 1, FLOOR(TIMESTAMPADD(DAY, -1, {{ time }}) TO WEEK))
  {%- elif datepart | lower == 'microsecond' -%}
    {{ time }}
  {%- else -%}
    FLOOR({{ time }} TO {{ datepart }})
  {%- endif %}
{%- endmacro %}

{# dbt counts the boundaries between two times, and TIMESTAMPDIFF counts whole units. #}
{% macro weir__datediff(first_date, second_date, datepart) -%}
  {% if datepart | lower == 'microsecond' -%}
    (CAST({{ weir__datediff(first_date, second_date, 'second') }} AS BIGINT) * 1000000
      + MOD(EXTRACT(MICROSECOND FROM {{ weir__date_trunc(datepart, second_date) }}), 1000000)
      - MOD(EXTRACT(MICROSECOND FROM {{ weir__date_trunc(datepart, first_date) }}), 1000000))
  {%- else -%}
    TIMESTAMPDIFF({{ datepart }}, {{ weir__date_trunc(datepart, first_date) }}, {{ weir__date_trunc(datepart, second_date) }})
  {%- endif %}
{%- endmacro %}

{% macro weir__generate_series(upper_bound) -%}
  {% set bits = range(dbt.get_powers_of_two(upper_bound)) -%}
  SELECT * FROM (
    SELECT 1{% for i in bits %} + p{{ i }}.bit * {{ 2 ** i }}{% endfor %} AS generated_number
    FROM {% for i in bits %}{{ ' CROSS JOIN ' if not loop.first }}(VALUES (0), (1)) AS p{{ i }} (bit){% endfor %}
  ) WHERE generated_number <= {{ upper_bound }}
{%- endmacro %}

{% macro weir__date_spine(datepart, start_date, end_date) -%}
  SELECT {{ dbt.dateadd(datepart, 'generated_number - 1', start_date) }} AS date_{{ datepart }}
  FROM ({{ dbt.generate_series(dbt.get_intervals_between(start_date, end_date, datepart)) }})
{%- endmacro %}
