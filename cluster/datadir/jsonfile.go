package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
)

// JSONFile is the path of a file that keeps data for the next process. The empty path stands for a
// node without a data folder, and keeps nothing.
type JSONFile string

// Read decodes the file into content. A missing file is not an error.
func (f JSONFile) Read(content any) error {
	text, err := os.ReadFile(string(f))
	if f == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return cmp.Or(err, json.Unmarshal(text, content))
}

// Write saves the content, or removes the file if the count of its entries is 0.
func (f JSONFile) Write(content any, count int) error {
	if f == "" || count == 0 {
		return os.RemoveAll(string(f)) // does nothing for an empty path
	}
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return Replace(string(f), text)
}
