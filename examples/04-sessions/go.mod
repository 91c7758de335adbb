module example.com/sessions

go 1.27.0

require github.com/weirstream/weir/sdk/go v0.0.0

replace github.com/weirstream/weir/sdk/go => ../../sdk/go
