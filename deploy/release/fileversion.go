package main

import (
	"bytes"
	"debug/pe"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// fileVersion is the part of a program's version resource that Windows Installer reads. The zero
// value stands for a file without that resource.
type fileVersion struct {
	numbers   string // such as 1.0.0.0
	languages string // decimal language IDs, separated by commas; 0 is neutral
}

// parseFileVersion returns the version in the content of a file. It returns the zero value if the
// file is not a Windows program, or has no version resource.
func parseFileVersion(file []byte) (fileVersion, error) {
	if !bytes.HasPrefix(file, []byte("MZ")) {
		return fileVersion{}, nil
	}
	program, err := pe.NewFile(bytes.NewReader(file))
	if err != nil {
		return fileVersion{}, err
	}
	section := program.Section(".rsrc")
	if section == nil {
		return fileVersion{}, nil
	}
	resources, err := section.Data()
	if err != nil {
		return fileVersion{}, err
	}

	fixed := versionValue(resources, "VS_VERSION_INFO")
	if fixed == nil {
		return fileVersion{}, nil
	}
	const signature = 0xfeef04bd // of VS_FIXEDFILEINFO
	if len(fixed) < 16 || binary.LittleEndian.Uint32(fixed) != signature {
		return fileVersion{}, errors.New("its version resource is damaged")
	}

	word := binary.LittleEndian.Uint16
	v := fileVersion{
		numbers:   fmt.Sprintf("%d.%d.%d.%d", word(fixed[10:]), word(fixed[8:]), word(fixed[14:]), word(fixed[12:])),
		languages: "0",
	}
	var languages []string
	for pairs := versionValue(resources, "Translation"); len(pairs) >= 4; pairs = pairs[4:] { // a language and a code page
		languages = append(languages, fmt.Sprint(word(pairs)))
	}
	if len(languages) > 0 {
		v.languages = strings.Join(languages, ",")
	}
	return v, nil
}

// versionValue returns the value of the block with the given key in a version resource, or nil. A
// block consists of three 16-bit words (its length, its value's length and its type), its key in
// UTF-16, and its value, which is aligned to four bytes.
func versionValue(resources []byte, key string) []byte {
	var utf16Key []byte
	for _, c := range []byte(key + "\x00") {
		utf16Key = append(utf16Key, c, 0)
	}
	keyOffset := bytes.Index(resources, utf16Key)
	if keyOffset < 6 {
		return nil
	}
	valueOffset := min((keyOffset+len(utf16Key)+3)&^3, len(resources))
	valueLen := int(binary.LittleEndian.Uint16(resources[keyOffset-4:]))
	return resources[valueOffset:min(valueOffset+valueLen, len(resources))]
}
