// The cluster tests mostly wait for failure detectors and elections, so more of them than there are cores can run at once.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
