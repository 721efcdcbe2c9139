namespace MiniMilvus.EndToEnd;

/// <summary>Tests that start a dozen processes run alone, so that they do not starve the others.</summary>
[CollectionDefinition(nameof(WholeCluster), DisableParallelization = true)]
public sealed class WholeCluster;
