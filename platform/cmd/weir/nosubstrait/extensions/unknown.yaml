# substrait-go requires this directory, and skips a file with this name.
