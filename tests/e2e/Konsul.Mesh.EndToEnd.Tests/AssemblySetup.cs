using Xunit.Sdk;
using Xunit.v3;

// The tests start real programs. They run one at a time, unless their suite has classes=parallel in eng/test/suites.sh.
[assembly: Parallelization(Mode = ParallelMode.None)]
