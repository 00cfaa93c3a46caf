package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"filippo.io/age"

	"scomconnector/cluster/pki"
)

// RotateKey adds a new key at the top of the key file in dir, and returns its public key. The
// earlier keys stay, because the settings in use, their stored versions and node.json need them. A
// missing key file is created.
func RotateKey(dir string, now time.Time) (public string, err error) {
	text, public, err := NewSecretKey(now)
	if err != nil {
		return "", err
	}

	path := filepath.Join(dir, SecretKeyFileName)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return public, pki.Write(dir, []pki.File{{Name: SecretKeyFileName, Text: text}})
	}

	earlier, err := ReadSecretKey(path)
	if err != nil {
		return "", err
	}
	text = append(text, "# Earlier keys, newest first. They only open what was sealed before.\n"...)
	for _, key := range earlier {
		text = fmt.Appendln(text, key)
	}
	if len(text) > maxSecretBytes {
		return "", fmt.Errorf("%s has no room for more than %d keys: delete its last lines", path, len(earlier))
	}
	return public, pki.Replace(path, text)
}

// Reseal returns the fields of a text that hold sealed secrets, each sealed again for the
// recipients. Equal references stay equal, and secrets from "secret set" keep their marker.
// unreadable lists the keys of the secrets that the key file in dir cannot decrypt.
func Reseal(text []byte, dir string, to ...age.Recipient) (fields []SecretField, unreadable []string, err error) {
	replacements := map[string]string{}
	for _, field := range secretFields(text) {
		ref, _ := ParseSecret(field.Reference, dir) // a mask is not sealed
		keyFile, isSealed := ref.sealed()
		if !isSealed {
			continue
		}
		secret, err := unseal(ref.ref.value, keyFile)
		if err != nil {
			unreadable = append(unreadable, field.Key)
			continue
		}

		seal := Seal
		if isFromSecretSet(field.Reference) {
			seal = SealForSecretSet
		}
		if replacements[field.Reference] == "" {
			replacements[field.Reference], err = seal(secret, to...)
			if err != nil {
				return nil, nil, err
			}
		}
		field.Reference = replacements[field.Reference]
		fields = append(fields, field)
	}
	return fields, unreadable, nil
}
