package runtimes

// The packages that a runtime is built from. Each is verified against its SHA-256 checksum.

const (
	pypi  = "https://files.pythonhosted.org/packages/"
	conda = "https://conda.anaconda.org/conda-forge/"

	zigVersion = "0.17.1"
	zigWheel   = "/ziglang-" + zigVersion + "-py3-none-"
)

// debian returns the locations of a file in Debian's pool. The mirrors keep a file only while a supported release uses it.
// It then moves to the archive. The snapshot service keeps the pool of every day, but limits the request rate.
func debian(file, day string) []string {
	return []string{
		"https://deb.debian.org/debian/pool/main/" + file,
		"https://archive.debian.org/debian/pool/main/" + file,
		"https://snapshot.debian.org/archive/debian/" + day + "T000000Z/pool/main/" + file,
	}
}

// pythonVersion is the version that functions run on. It must match sdk/python/base/build.py.
const pythonVersion = "3.13"

var cpython = download{
	urls:   append(debian("p/python3.13/python3.13_3.13.15.orig.tar.xz", "20261030"), "https://www.python.org/ftp/python/3.13.15/Python-3.13.15.tar.xz"),
	sha256: "1e66a7945a48390ee4c2a4268a0e4185884059a13c4aab6d148aa208deea4a76",
	root:   "Python-3.13.15",
}

var zlib = download{
	urls:   debian("z/zlib/zlib_1.3.dfsg+really1.3.2.orig.tar.gz", "20261030"),
	sha256: "7b6903eb019983987b7112eccf90f1703f1c6c0e0cede36564bf611d19ca579d",
	root:   "zlib-1.3.dfsg+really1.3.2",
}

var quickJS = download{
	urls:   debian("q/quickjs/quickjs_2025.04.26.orig.tar.xz", "20250901"),
	sha256: "ec81da5b3249ed648dbc7df4a1654988910e66a118d9b71cb63534216efcfbbe",
	root:   "quickjs-2025.04.26",
}

var tzdata = download{
	urls:   []string{pypi + "0a/66/9a06c2227fedfd4919f0eaaa8b94377d9730882a7e4f95823c9a331ab5e1/tzdata-2026.6-py2.py3-none-any.whl"},
	sha256: "0a10eec6e13ef16b627fabed9a5f2ba61a62b1c67f327305f4e7e412a70b4aec",
}

// zig is the C compiler with wasi-libc, by GOOS/GOARCH.
var zig = map[string]download{
	"linux/amd64": {
		urls: []string{pypi + "59/e3/2a34676370a11c36b7cd04ffb2439c1089c0530cf4b01408c77cf7f8d9c3" + zigWheel +
			"manylinux_2_12_x86_64.manylinux2010_x86_64.musllinux_1_1_x86_64.whl"},
		sha256: "ea6cc5d87b033cf0aedfbc8f9549a908cae6c50ac31f1698188fa48a74524b54",
	},
	"linux/arm64": {
		urls: []string{pypi + "91/72/bb7c4f098ba3e535fa2ebefd9f26327ba63fb0672562959255cb5dd37aff" + zigWheel +
			"manylinux_2_17_aarch64.manylinux2014_aarch64.musllinux_1_1_aarch64.whl"},
		sha256: "b7c5f02fccd40f89b999ee16a1f5ddced56e6182370f8affe494bcf8a28cf07e",
	},
	"darwin/amd64": {
		urls:   []string{pypi + "17/f6/f4dfc8cf0e510980fda251a8edf99823b9446f5d7a2a6a24801e55e09c28" + zigWheel + "macosx_13_0_x86_64.whl"},
		sha256: "4e0b4b9c02b8d0d220e9948010f860b62ff11d96abb39762eca5fa2ef3f7bc97",
	},
	"darwin/arm64": {
		urls:   []string{pypi + "ea/e1/4a9a97324fcf2d292c14a2e0121ea0df86c01d0c307ea24fa35aebaccd15" + zigWheel + "macosx_13_0_arm64.whl"},
		sha256: "09953b6af7f64168b915180a42774f520f92d86ef6331b28e33915c7e1f0bb23",
	},
}

// hostPython runs the build script and generates the bytecode of the Python runtime, by GOOS/GOARCH. The script imports
// no module that links to another package's library.
var hostPython = map[string]download{
	"linux/amd64":  {urls: []string{conda + "linux-64/python-3.13.15-hf47f18c_103_cp313.conda"}, sha256: "cc18ba39af0d591ac012c1334ac98aa59ec7be389719b4cd80cc0a58a53019de"},
	"linux/arm64":  {urls: []string{conda + "linux-aarch64/python-3.13.15-hd0fdf85_103_cp313.conda"}, sha256: "26e18ba9ffeb63df902ef5bad7307835f3a729b9a490a38586f9adcbc3207c01"},
	"darwin/amd64": {urls: []string{conda + "osx-64/python-3.13.13-h3d5d122_100_cp313.conda"}, sha256: "6f71b48fe93ebc0dd42c80358b75020f6ad12ed4772fb3555da36000139c0dc7"},
	"darwin/arm64": {urls: []string{conda + "osx-arm64/python-3.13.13-h20e6be0_100_cp313.conda"}, sha256: "d0fffc5fde21d1ae350da545dfb9e115a8c53bed8a9c5761f9efd4a5581853c1"},
}
