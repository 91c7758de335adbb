package runtimes

// The packages that a runtime is built from. Each is verified against its SHA-256 checksum.

const (
	pypi   = "https://files.pythonhosted.org/packages/"
	debian = "https://deb.debian.org/debian/pool/main/"

	zigVersion = "0.17.1"
	zigWheel   = "/ziglang-" + zigVersion + "-py3-none-"
)

var cpython = download{
	url:    debian + "p/python3.11/python3.11_3.11.2.orig.tar.gz",
	sha256: "2411c74bda5bbcfcddaf4531f66d1adc73f247f529aee981b029513aefdbf849",
	root:   "Python-3.11.2",
}

var zlib = download{
	url:    debian + "z/zlib/zlib_1.2.13.dfsg.orig.tar.bz2",
	sha256: "71feb7947e3c00ef125f83b79a4e529bde31171e5babe48b391f06758d1ab0a1",
	root:   "zlib-1.2.13.dfsg",
}

var quickJS = download{
	url:    debian + "q/quickjs/quickjs_2025.04.26.orig.tar.xz",
	sha256: "ec81da5b3249ed648dbc7df4a1654988910e66a118d9b71cb63534216efcfbbe",
	root:   "quickjs-2025.04.26",
}

var tzdata = download{
	url:    pypi + "0a/66/9a06c2227fedfd4919f0eaaa8b94377d9730882a7e4f95823c9a331ab5e1/tzdata-2026.6-py2.py3-none-any.whl",
	sha256: "0a10eec6e13ef16b627fabed9a5f2ba61a62b1c67f327305f4e7e412a70b4aec",
}

// zig is the C compiler with wasi-libc, by GOOS/GOARCH.
var zig = map[string]download{
	"linux/amd64": {
		url: pypi + "59/e3/2a34676370a11c36b7cd04ffb2439c1089c0530cf4b01408c77cf7f8d9c3" + zigWheel +
			"manylinux_2_12_x86_64.manylinux2010_x86_64.musllinux_1_1_x86_64.whl",
		sha256: "ea6cc5d87b033cf0aedfbc8f9549a908cae6c50ac31f1698188fa48a74524b54",
	},
	"linux/arm64": {
		url: pypi + "91/72/bb7c4f098ba3e535fa2ebefd9f26327ba63fb0672562959255cb5dd37aff" + zigWheel +
			"manylinux_2_17_aarch64.manylinux2014_aarch64.musllinux_1_1_aarch64.whl",
		sha256: "b7c5f02fccd40f89b999ee16a1f5ddced56e6182370f8affe494bcf8a28cf07e",
	},
	"darwin/amd64": {
		url:    pypi + "17/f6/f4dfc8cf0e510980fda251a8edf99823b9446f5d7a2a6a24801e55e09c28" + zigWheel + "macosx_13_0_x86_64.whl",
		sha256: "4e0b4b9c02b8d0d220e9948010f860b62ff11d96abb39762eca5fa2ef3f7bc97",
	},
	"darwin/arm64": {
		url:    pypi + "ea/e1/4a9a97324fcf2d292c14a2e0121ea0df86c01d0c307ea24fa35aebaccd15" + zigWheel + "macosx_13_0_arm64.whl",
		sha256: "09953b6af7f64168b915180a42774f520f92d86ef6331b28e33915c7e1f0bb23",
	},
}

// hostPython generates the bytecode of the Python runtime if Python 3.11 is not installed, by GOOS/GOARCH.
var hostPython = map[string]download{
	"linux/amd64": {
		url:    "https://conda.anaconda.org/conda-forge/linux-64/python-3.11.17-h5f976f7_2_cpython.conda",
		sha256: "4429baf50718406938c256b8b65bc4fbbaeb9b1513ba161f618908f302cc03e3",
	},
}
