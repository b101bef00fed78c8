package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// A webRuntime is an application of the folder truth, and its profiler. An application reads the variables PORT,
// PYROSCOPE_APPLICATION_NAME, PYROSCOPE_SERVER_ADDRESS and, except in Java, PROFILE_MEMORY.
type webRuntime struct {
	name, folder string
	// install and command run in a copy of the folder.
	install [][]string
	command func(dir, port string, workers int) []string
	// forksWorkers says that the command only supervises its children, which serve the requests and are profiled.
	forksWorkers bool
	underPySpy   bool
	// timeIsEnd says that time_nanos of a CPU profile is its end.
	timeIsEnd bool
}

var installPython = [][]string{
	{"python3", "-m", "venv", "venv"},
	{"venv/bin/pip", "install", "--quiet", "--no-deps", "--requirement", "requirements.txt"},
}

var webRuntimes = []webRuntime{
	{
		name: "go", folder: "go",
		install: [][]string{{"go", "build", "-trimpath", "-buildvcs=false", "-o", "shop", "."}},
		command: func(dir, _ string, _ int) []string { return []string{filepath.Join(dir, "shop")} },
	},
	{name: "python", folder: "python", install: installPython, command: gunicornCommand("webshop"), forksWorkers: true},
	{
		name: "node", folder: "node", timeIsEnd: true,
		install: [][]string{{"npm", "ci", "--no-audit", "--no-fund"}},
		command: func(string, string, int) []string { return []string{"node", "shop.js"} },
	},
	{name: "pyspy", folder: "python", install: installPython, command: gunicornCommand("webshop"), forksWorkers: true, underPySpy: true},
	{
		name: "java", folder: "java", command: javaCommand,
		install: [][]string{
			{"mvn", "--batch-mode", "--quiet", "dependency:copy-dependencies", "-DoutputDirectory=lib"},
			{"javac", "-cp", "lib/*", "-d", "classes", "src/main/java/com/acme/shop/Shop.java"},
		},
	},
}

func gunicornCommand(module string) func(dir, port string, workers int) []string {
	return func(dir, port string, workers int) []string {
		return []string{filepath.Join(dir, "venv/bin/gunicorn"), "--bind=127.0.0.1:" + port, fmt.Sprint("--workers=", workers),
			"--no-control-socket", module + ":app"}
	}
}

// javaCommand hides the user and the folders of the machine, because a JFR file has all system properties.
func javaCommand(dir, _ string, _ int) []string {
	return []string{"java", "-javaagent:lib/agent.jar", "-Duser.name=shop", "-Duser.home=" + dir, "-Djava.io.tmpdir=" + dir,
		"-cp", "classes:src/main/resources:lib/*", "com.acme.shop.Shop"}
}

// installInto builds the application in a new copy of its sources. The package managers keep their downloads.
func (r webRuntime) installInto(cache, sources string) {
	dir := filepath.Join(cache, r.folder)
	check(os.RemoveAll(dir))
	check(os.CopyFS(dir, os.DirFS(filepath.Join(sources, r.folder))))
	for _, words := range r.install {
		command := exec.Command(words[0], words[1:]...)
		command.Dir = dir
		if output, err := command.CombinedOutput(); err != nil {
			abortf("%s in %s: %w\n%s", command, dir, err, output)
		}
	}
}
