// The tests start real programs. They run one at a time, unless their suite has classes=parallel in eng/test/suites.sh.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
