package agentcert

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"sync"
	"testing"
	"unicode/utf16"

	"golang.org/x/crypto/cryptobyte"
	der "golang.org/x/crypto/cryptobyte/asn1"
	"golang.org/x/text/encoding/unicode"
)

// certreq writes requests as Windows' program does.
type certreq struct {
	names    []string // common names; BMPString, as some versions write them
	bits     int      // of the key; 0: 2048
	spec     int      // KeySpec
	provider string   // empty: the request says nothing of its key
	machine  string
	cmc      bool // RequestType = CMC
}

const schannel = "Microsoft RSA SChannel Cryptographic Provider"

var keys sync.Map // by bits: making them takes long

func keyOf(t testing.TB, bits int) *rsa.PrivateKey {
	t.Helper()
	if k, ok := keys.Load(bits); ok {
		return k.(*rsa.PrivateKey)
	}
	t.Setenv("GODEBUG", "rsa1024min=0") // makes small keys, too
	k, err := rsa.GenerateKey(rand.Reader, bits)
	must(t, err)
	keys.Store(bits, k)
	return k
}

// text is the request as a PEM file with CRLF.
func (c certreq) text(t testing.TB) []byte {
	t.Helper()
	return pem.EncodeToMemory(&pem.Block{Type: "NEW CERTIFICATE REQUEST", Bytes: c.der(t)})
}

func (c certreq) der(t testing.TB) []byte {
	t.Helper()
	if c.bits == 0 {
		c.bits = 2048
	}
	key := keyOf(t, c.bits)
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	must(t, err)
	var b cryptobyte.Builder
	b.AddASN1(der.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1Int64(0)
		b.AddASN1(der.SEQUENCE, func(b *cryptobyte.Builder) {
			for _, name := range c.names {
				b.AddASN1(der.SET, func(b *cryptobyte.Builder) {
					b.AddASN1(der.SEQUENCE, func(b *cryptobyte.Builder) {
						b.AddASN1ObjectIdentifier(asn1.ObjectIdentifier{2, 5, 4, 3})
						addBMP(b, name)
					})
				})
			}
		})
		b.AddBytes(public)
		b.AddASN1(tagZero, c.attributes)
	})
	info := b.BytesOrPanic()
	sum := sha256.Sum256(info)
	signature, err := rsa.SignPKCS1v15(rand.Reader, key, crypto.SHA256, sum[:])
	must(t, err)
	request, err := asn1.Marshal(struct {
		Info      asn1.RawValue
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}{asn1.RawValue{FullBytes: info}, pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 11}, Parameters: asn1.NullRawValue}, asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}})
	must(t, err)
	if c.cmc {
		return inCMC(request)
	}
	return request
}

func (c certreq) attributes(b *cryptobyte.Builder) {
	attribute := func(kind asn1.ObjectIdentifier, value func(b *cryptobyte.Builder)) {
		b.AddASN1(der.SEQUENCE, func(b *cryptobyte.Builder) {
			b.AddASN1ObjectIdentifier(kind)
			b.AddASN1(der.SET, func(b *cryptobyte.Builder) { b.AddASN1(der.SEQUENCE, value) })
		})
	}
	attribute(asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 311, 13, 2, 3}, func(b *cryptobyte.Builder) {}) // version of Windows
	if c.machine != "" {
		attribute(oidClient, func(b *cryptobyte.Builder) {
			b.AddASN1Int64(9)
			for _, s := range []string{c.machine, `DMZ\admin`, "certreq.exe"} {
				b.AddASN1(der.UTF8String, func(b *cryptobyte.Builder) { b.AddBytes([]byte(s)) })
			}
		})
	}
	if c.provider != "" {
		attribute(oidProvider, func(b *cryptobyte.Builder) {
			b.AddASN1Int64(int64(c.spec))
			addBMP(b, c.provider)
			b.AddASN1BitString(nil)
		})
	}
}

func addBMP(b *cryptobyte.Builder, s string) {
	b.AddASN1(der.Tag(asn1.TagBMPString), func(b *cryptobyte.Builder) {
		for _, unit := range utf16.Encode([]rune(s)) {
			b.AddUint16(unit)
		}
	})
}

// inCMC puts a request into PKIData within SignedData.
func inCMC(request []byte) []byte {
	sequence := func(b *cryptobyte.Builder, in func(b *cryptobyte.Builder)) { b.AddASN1(der.SEQUENCE, in) }
	none := func(*cryptobyte.Builder) {}
	var pki, b cryptobyte.Builder
	sequence(&pki, func(b *cryptobyte.Builder) {
		sequence(b, none)
		sequence(b, func(b *cryptobyte.Builder) {
			b.AddASN1(tagZero, func(b *cryptobyte.Builder) { b.AddASN1Int64(1); b.AddBytes(request) })
		})
		sequence(b, none)
		sequence(b, none)
	})
	sequence(&b, func(b *cryptobyte.Builder) {
		b.AddASN1ObjectIdentifier(oidSignedData)
		b.AddASN1(tagZero, func(b *cryptobyte.Builder) {
			sequence(b, func(b *cryptobyte.Builder) {
				b.AddASN1Int64(3)
				b.AddASN1(der.SET, none)
				sequence(b, func(b *cryptobyte.Builder) {
					b.AddASN1ObjectIdentifier(oidPKIData)
					b.AddASN1(tagZero, func(b *cryptobyte.Builder) { b.AddASN1OctetString(pki.BytesOrPanic()) })
				})
				b.AddASN1(der.SET, none)
			})
		})
	})
	return b.BytesOrPanic()
}

// inUTF16 is text as `certreq -unicodetext` and PowerShell's > save it.
func inUTF16(t testing.TB, text []byte) []byte {
	t.Helper()
	out, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(text)
	must(t, err)
	return out
}
