# Runs the programs in the folder KONSUL_PROGRAMS instead of the images' own. .env adds this file when that variable is set.
x-programs: &programs
  volumes: ["${KONSUL_PROGRAMS:?set it to the folder with konsul-server}:/opt/konsul:ro"]

services:
  server: *programs
  setup: *programs
  web-sidecar: *programs
  api-sidecar: *programs
