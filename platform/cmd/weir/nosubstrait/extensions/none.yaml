# substrait-go requires at least one extension.
urn: extension:weir:none
