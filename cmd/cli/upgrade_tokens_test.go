package cli

import (
	"path/filepath"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/tokens"
	"scomconnector/cmd/settings"
)

func TestANodeThatWouldRefuseItsClientsIsNotUpgraded(t *testing.T) {
	node := func(listen, read, callback string, listed ...string) *settings.Node {
		return &settings.Node{ListenAddress: listen, Auth: settings.Auth{ReadTokenFile: read, CallbackTokenFile: callback, NoTokenFrom: listed}}
	}
	witnessLacksToken := v1.Status{Warnings: tokens.Compare([]tokens.Member{
		{Node: "primary", Fingerprints: tokens.Fingerprints{tokens.CallbackKey: {1}}}, {Node: "witness"},
	}, nil)}
	halfUpgraded := witnessLacksToken
	halfUpgraded.Members = []v1.Member{{Node: "primary", Version: version}, {Node: "witness", Version: previousRelease}}
	at := func(url string) v1.Status { return v1.Status{Members: []v1.Member{{URL: url}}} }

	for name, c := range map[string]struct {
		site upgradeSite
		want string
	}{
		"both tokens":              {upgradeSite{local: node("0.0.0.0:8085", "r", "c")}, ""},
		"no read token":            {upgradeSite{local: node("0.0.0.0:8085", "", "c")}, "Auth.ReadTokenFile"},
		"no callback token":        {upgradeSite{local: node("192.0.2.1:8085", "r", "")}, "Auth.NoTokenFrom"},
		"loopback":                 {upgradeSite{local: node("localhost:8085", "", "")}, ""},
		"another node lacks one":   {upgradeSite{local: node(":8085", "r", "c"), status: witnessLacksToken}, "not on witness"},
		"the upgrade applies them": {upgradeSite{local: node(":8085", "r", "c", "192.0.2.20"), status: witnessLacksToken}, ""},
		"too late for a restart":   {upgradeSite{local: node(":8085", "r", "c"), status: halfUpgraded}, ""},
		"--url":                    {upgradeSite{status: at("http://c1:8085")}, "without --url"},
		"--url on loopback":        {upgradeSite{status: at("http://127.0.0.1:8085")}, ""},
	} {
		got := firstBlockingEffect(checkTokensAreSet(t.Context(), &c.site))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestANodeWithAMissingTokenFileIsNotUpgraded(t *testing.T) {
	file := filepath.Join(t.TempDir(), "callback-token")
	site := &upgradeSite{local: &settings.Node{Auth: settings.Auth{CallbackTokenFile: file}}}
	if got := firstBlockingEffect(checkTokenFiles(t.Context(), site)); !strings.Contains(got, "callback-token") {
		t.Errorf("without the file: got %q", got)
	}
	write(t, file, "a-token-of-some-length")
	if got := checkTokenFiles(t.Context(), site); len(got) > 0 {
		t.Errorf("with the file: got %+v", got)
	}
}
