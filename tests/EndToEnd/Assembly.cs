// Some tests wait for a while (for leases, time-outs, servers that start), so three run at a time on two cores, each on folders and
// ports of its own.
[assembly: Xunit.v3.Parallelization(MaxThreads = 3)]
[assembly: TestCollectionOrderer(typeof(MiniMilvus.EndToEnd.LongestFirst))]
