// Loads compose files like Docker, which rejects unknown keys, and checks that the mounted files exist. Prints a line for each
// file, with the number of its services or its error:
//
//	go run ./compose FILE...
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
)

// check returns the number of services in a file.
func check(path string) (int, error) {
	options, err := cli.NewProjectOptions([]string{path}, cli.WithWorkingDirectory(filepath.Dir(path)), cli.WithEnvFiles(), cli.WithDotEnv)
	if err != nil {
		return 0, err
	}
	project, err := options.LoadProject(context.Background())
	if err != nil {
		return 0, err
	}
	for name, service := range project.Services {
		for _, volume := range service.Volumes {
			if volume.Type != types.VolumeTypeBind {
				continue
			}
			if _, err := os.Stat(volume.Source); err != nil {
				return 0, fmt.Errorf("%s: %s: %w", path, name, err)
			}
		}
	}
	return len(project.Services), nil
}

func main() {
	for _, path := range os.Args[1:] {
		services, err := check(path)
		if err != nil {
			fmt.Println(strings.ReplaceAll(err.Error(), "\n", " "))
			continue
		}
		fmt.Println(services)
	}
}
