package bucket

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

func TestAStalledUploadIsRetried(t *testing.T) {
	asSomebody(t)
	server := s3test.New(t)
	server.Inject(func(r s3test.Request) s3test.Fault {
		if r.Number == 1 {
			return answering(http.StatusBadRequest, "RequestTimeout")
		}
		return nil
	})
	if _, err := blob.PutBytes(t.Context(), openS3(t, server.URL(s3test.Bucket, ""), quick), "a", []byte("a")); err != nil {
		t.Error(err)
	}
}

func TestEncryptionAndPayerHeadersAreSigned(t *testing.T) {
	asSomebody(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// S3 requires the encryption headers where an object is created, and rejects them elsewhere.
		want := "  requester"
		if r.URL.Query().Has("uploads") || r.Method == http.MethodPut && r.URL.RawQuery == "" {
			want = "aws:kms alias/weir requester"
		}
		var got []string
		for _, name := range []string{"x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id", "x-amz-request-payer"} {
			if got = append(got, r.Header.Get(name)); r.Header.Get(name) != "" && !strings.Contains(r.Header.Get("Authorization"), name) {
				t.Errorf("%s is not signed", name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s %s: got the headers %q, want %q", r.Method, r.URL, got, want)
		}
		fmt.Fprint(w, "<Result><UploadId>1</UploadId></Result>")
	}))
	defer server.Close()
	s := openS3(t, "s3://b?ssetype=aws:kms&kmskeyid=alias/weir&requesterpays=true&endpoint="+server.URL, quick)
	for _, size := range []int{1, 3 * partBytes} {
		_, err := blob.PutBytes(t.Context(), s, "a", bytes.Repeat([]byte{1}, size))
		if err = errors.Join(err, s.Delete(t.Context(), "a")); err != nil {
			t.Error(err)
		}
	}
	for _, query := range []url.Values{{"ssetype": {"kms"}}, {"kmskeyid": {"k"}}, {"ssetype": {"AES256"}, "kmskeyid": {"k"}}} {
		if text := query.Encode(); func() error { _, err := amazonSettingsOf(query); return err }() == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func TestDirectoriesOfAHierarchicalNamespaceAreNotObjects(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodDelete:
			azureProblem(w, http.StatusConflict, "DirectoryIsNotEmpty")
		case http.MethodHead:
			w.Header().Set("X-Ms-Resource-Type", "directory")
			w.Header().Set("Content-Length", "0")
		default:
			const entry = "<Blob><Name>%s</Name><Properties><ResourceType>%s</ResourceType><Content-Length>0</Content-Length></Properties></Blob>"
			fmt.Fprintf(w, "<EnumerationResults><Blobs>"+entry+entry+"</Blobs></EnumerationResults>", "a", "directory", "a/b", "file")
		}
	}))
	defer server.Close()
	files, err := OpenAzureFiles("c", server.URL, "sig=1", quick)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for info, err := range files.store.List(t.Context(), "") {
		if names = append(names, info.Name); err != nil {
			t.Fatal(err)
		}
	}
	_, missing := files.store.Stat(t.Context(), "a")
	if err := files.store.Delete(t.Context(), "a"); err != nil || !errors.Is(missing, blob.ErrNotFound) || fmt.Sprint(names) != "[a/b]" {
		t.Errorf("listed %v; stat: %v; delete: %v", names, missing, err)
	}
}

// Unlike an emulator, a real storage account has an endpoint without a path.
func TestAnAzureEndpointWithoutAPath(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.RequestURI != "/c/prefix/a?sig=1" {
			t.Errorf("got a request for %s", r.RequestURI)
		}
	}))
	defer server.Close()
	t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "SharedAccessSignature=sig=1;BlobEndpoint="+server.URL)
	s, err := OpenAzure(t.Context(), &url.URL{Scheme: "azblob", Host: "c", Path: "/prefix"}, quick)
	if err == nil {
		_, err = blob.PutBytes(t.Context(), s, "a", []byte("a"))
	}
	if err != nil {
		t.Error(err)
	}
}
