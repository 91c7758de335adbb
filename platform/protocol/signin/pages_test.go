package signin

import (
	"html/template"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestPagesEscapeTextLikeHTMLTemplates(t *testing.T) {
	actions := strings.NewReplacer("{text}", "{{.}}", "{js text}", "{{.}}", "{js to}", "{{.}}")
	for _, body := range []string{refusedPage, codePage, enterPage} {
		body = strings.ReplaceAll(body, ` nonce="{nonce}"`, "")
		model := template.Must(template.New("").Parse("<h1>{{.}}</h1>" + actions.Replace(body)))
		for _, text := range []string{`</script><img src=x onerror='a'>`, `"\&<!--`, "{nonce}{js to}", "a\u2028\nb"} {
			var want strings.Builder
			if err := model.Execute(&want, text); err != nil {
				t.Fatal(err)
			}
			got := httptest.NewRecorder()
			if show(got, http.StatusOK, body, page{Title: text, Text: text, To: text}); !strings.HasSuffix(got.Body.String(), want.String()) {
				t.Errorf("got %s, want the suffix %s", got.Body, &want)
			}
		}
	}
}
