using Xunit.v3;

// The cluster tests mostly wait for failure detectors and elections, so more of them than there are cores can run at once.
[assembly: Parallelization(MaxThreads = 4)]
