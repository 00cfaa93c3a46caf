package agentcert

import (
	"encoding/asn1"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"

	"golang.org/x/crypto/cryptobyte"
	der "golang.org/x/crypto/cryptobyte/asn1"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

var (
	oidSignedData = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 2}
	oidPKIData    = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 12, 2}
	// Attributes that Windows adds to its requests.
	oidProvider = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 311, 13, 2, 2}
	oidClient   = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 311, 21, 20}
)

// tagZero is the context-specific tag [0] of a constructed value.
const tagZero = der.Tag(0 | 0x80 | 0x20)

// extractFromCMC returns the PKCS #10 request inside a signed CMC request. certreq writes both
// formats with the same PEM label. isSignedData is false if data is not PKCS #7 signed data.
func extractFromCMC(data []byte) (request []byte, isSignedData bool, err error) {
	var outer, signed, content, pki, requests, first cryptobyte.String
	var kind, inner asn1.ObjectIdentifier
	s := cryptobyte.String(data)
	if !s.ReadASN1(&outer, der.SEQUENCE) || !outer.ReadASN1ObjectIdentifier(&kind) || !kind.Equal(oidSignedData) {
		return nil, false, nil
	}

	errNoRequest := errors.New("this is signed data without a certificate request in it")
	if !outer.ReadASN1(&signed, tagZero) || !signed.ReadASN1(&signed, der.SEQUENCE) ||
		!signed.SkipASN1(der.INTEGER) || !signed.SkipASN1(der.SET) {
		return nil, true, errNoRequest
	}
	if !signed.ReadASN1(&content, der.SEQUENCE) || !content.ReadASN1ObjectIdentifier(&inner) || !inner.Equal(oidPKIData) {
		return nil, true, errNoRequest
	}
	if !content.ReadASN1(&content, tagZero) || !content.ReadASN1(&content, der.OCTET_STRING) ||
		!content.ReadASN1(&pki, der.SEQUENCE) || !pki.SkipASN1(der.SEQUENCE) {
		return nil, true, errNoRequest
	}
	if !pki.ReadASN1(&requests, der.SEQUENCE) || !requests.ReadASN1(&first, tagZero) || !first.SkipASN1(der.INTEGER) ||
		!first.ReadASN1Element(&first, der.SEQUENCE) {
		return nil, true, errNoRequest
	}
	return first, true, nil
}

// readAttributes reads the attributes that Windows adds about the key and the requester. Other
// programs do not add them. tbs is the signed part of the request.
func (r *Request) readAttributes(tbs []byte) error {
	var info, attributes cryptobyte.String
	var hasAttributes bool
	s := cryptobyte.String(tbs)
	if !s.ReadASN1(&info, der.SEQUENCE) || !info.SkipASN1(der.INTEGER) || !info.SkipASN1(der.SEQUENCE) ||
		!info.SkipASN1(der.SEQUENCE) || !info.ReadOptionalASN1(&attributes, &hasAttributes, tagZero) {
		return errors.New("the request's attributes cannot be read")
	}

	hasProvider := false
	for !attributes.Empty() {
		var attribute, value cryptobyte.String
		var kind asn1.ObjectIdentifier
		if !attributes.ReadASN1(&attribute, der.SEQUENCE) || !attribute.ReadASN1ObjectIdentifier(&kind) ||
			!attribute.ReadASN1(&value, der.SET) {
			return errors.New("the request's attributes cannot be read")
		}
		switch {
		case kind.Equal(oidProvider):
			hasProvider = true
			if err := checkProvider(value); err != nil {
				return err
			}
		case kind.Equal(oidClient):
			r.readClientInfo(value)
		}
	}

	if !hasProvider {
		r.Warnings = append(r.Warnings,
			"it does not say where its key is: SCOM finds only keys of an old provider, as certreq makes them with our file")
	}
	return nil
}

// checkProvider rejects a key that SCOM cannot use. SCOM needs a key for key exchange that is held
// by a legacy cryptographic service provider, not by a key storage provider.
func checkProvider(value cryptobyte.String) error {
	const atKeyExchange = 1
	var body cryptobyte.String
	var keySpec int
	var name cryptobyte.String
	if !value.ReadASN1(&body, der.SEQUENCE) || !body.ReadASN1Integer(&keySpec) ||
		!body.ReadASN1(&name, der.Tag(asn1.TagBMPString)) {
		return errors.New("the request's attribute about its key cannot be read")
	}
	if provider := sanitise(decodeBMPString(name)); keySpec != atKeyExchange {
		return fmt.Errorf(
			"the key is kept by %q with KeySpec %d, where SCOM does not find it: it needs KeySpec 1 and an old provider. %s",
			provider, keySpec, newRequestAdvice)
	}
	return nil
}

// readClientInfo sets Machine and User from Windows' client attribute. It ignores a malformed
// attribute.
func (r *Request) readClientInfo(value cryptobyte.String) {
	var body, machine, user cryptobyte.String
	if value.ReadASN1(&body, der.SEQUENCE) && body.SkipASN1(der.INTEGER) && body.ReadASN1(&machine, der.UTF8String) &&
		body.ReadASN1(&user, der.UTF8String) {
		r.Machine = sanitise(string(machine))
		r.User = sanitise(string(user))
	}
}

func decodeBMPString(b []byte) string {
	units := make([]uint16, 0, len(b)/2)
	for i := 0; i+1 < len(b); i += 2 {
		units = append(units, uint16(b[i])<<8|uint16(b[i+1]))
	}
	return string(utf16.Decode(units))
}

// sanitise turns untrusted text into one short line without control characters, for a terminal.
func sanitise(s string) string { return human.Clip(v1.OneLine(strings.ToValidUTF8(s, "")), 80) }
