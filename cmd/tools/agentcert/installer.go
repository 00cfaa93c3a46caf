package agentcert

import (
	"crypto/sha256"
	"crypto/x509"
	_ "embed"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"text/template"
	"time"
)

//go:embed installer.cmd
var installerText string

//go:embed request.inf
var requestText string

var installerTemplate = template.Must(template.New("installer").Parse(installerText))

// Installer returns the script that installs the certificate on the agent's machine. Every value in
// it was generated here or has passed CheckName, so no unchecked text gets into the script.
func (a *Authority) Installer(issued IssuedCert) ([]byte, error) {
	cert, err := x509.ParseCertificate(issued.Cert)
	if err != nil {
		return nil, fmt.Errorf("read the certificate of %s: %w", issued.Name, err)
	}
	serial := cert.SerialNumber.Bytes()
	slices.Reverse(serial) // SCOM stores the serial number in reverse byte order
	shortName, _, _ := strings.Cut(issued.Name, ".")

	type root struct {
		File, SHA256 string
		Lines        []string
	}
	data := struct {
		Name, Computer, Ends, Serial, SerialReversed, Thumbprint string
		Roots                                                    []root
		Lines                                                    []string
	}{
		Name:           issued.Name,
		Computer:       strings.ToUpper(shortName[:min(len(shortName), 15)]), // Windows truncates %COMPUTERNAME%
		Ends:           issued.ExpiresAt.Format(time.DateOnly),
		Serial:         issued.Serial,
		SerialReversed: hex.EncodeToString(serial),
		Thumbprint:     issued.Thumbprint,
		Lines:          pemLines(cert),
	}
	for n, r := range append([]*x509.Certificate{a.cert}, a.serverRoots...) {
		sum := sha256.Sum256(r.Raw)
		data.Roots = append(data.Roots, root{
			File:   fmt.Sprintf("root%d.cer", n+1),
			SHA256: hex.EncodeToString(sum[:]),
			Lines:  pemLines(r),
		})
	}

	var b strings.Builder
	if err := installerTemplate.Execute(&b, data); err != nil {
		return nil, err
	}
	return []byte(strings.ReplaceAll(b.String(), "\n", "\r\n")), nil // cmd.exe misreads labels in files with LF alone
}

func pemLines(c *x509.Certificate) []string {
	return strings.Split(strings.TrimSpace(string(encodePEM(c))), "\n")
}

// RequestINF returns the file from which certreq creates the key and the request on the agent's
// machine.
func RequestINF(name string) []byte {
	return []byte(strings.ReplaceAll(strings.ReplaceAll(requestText, "{{NAME}}", name), "\n", "\r\n"))
}
