#!/bin/sh
# Runs an SDK command with runtime settings for short-lived processes, which save the compilers CPU time.
# The numbers are hexadecimal: a 64 MiB allocation budget, and 256 calls before a method is recompiled.
DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=100 DOTNET_EnableWriteXorExecute=0 DOTNET_gcServer=0 DOTNET_GCgen0size=4000000 \
  DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 exec dotnet "$@"
