// The tests start real programs. By default they run one at a time; eng/test/xunit.sh runs several classes at once in the suites that allow it.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
