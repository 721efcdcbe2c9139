using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.DataNode.Planning;

/// <summary>Background work on one shard.</summary>
internal abstract record Job
{
    /// <summary>The earliest start. It derives from stored timestamps, so a restart does not postpone it.</summary>
    public Timestamp DueAt { get; init; }

    /// <summary>Orders the due jobs of all shards, highest first.</summary>
    public long Priority { get; init; }

    /// <summary>Its keys in <see cref="JobBackoff"/>.</summary>
    public IEnumerable<(string Manifest, long Work)> WorkIn(ShardView view) => this switch
    {
        BuildIndex build => [(build.Segment.ManifestPath, build.Index.Id)],
        MergeDeleteFiles => [("", JobBackoff.Rewrite)],
        FlushShard flush => [("", flush.Request)],
        _ => InputsIn(view).Select(s => (s.ManifestPath, JobBackoff.Rewrite)),
    };

    public ImmutableArray<SegmentRecord> InputsIn(ShardView view) => this switch
    {
        Count count => count.Segments,
        BuildIndex build => [build.Segment],
        Compact compact => compact.Plan.Inputs,
        Manual manual => view.InputsOf(manual.Plan),
        _ => [],
    };

    /// <summary>Matches new delete files against the keys of these segments.</summary>
    public sealed record Count(ImmutableArray<SegmentRecord> Segments) : Job;

    public sealed record BuildIndex(SegmentRecord Segment, IndexRecord Index) : Job;

    /// <summary>A purge or a merge. Both rewrite their inputs as one segment without the purgeable rows.</summary>
    public sealed record Compact(PlannedCompaction Plan) : Job;

    /// <summary>One plan of a manual compaction.</summary>
    public sealed record Manual(long Request, CompactionPlan Plan) : Job;

    /// <param name="ErasesUntil">Set if this completes an erasure: the deletes of purged rows still hold their keys.</param>
    public sealed record MergeDeleteFiles(Timestamp? ErasesUntil) : Job;

    /// <summary>Moves the rows and deletes that precede a manual compaction into files, where it can reach them.</summary>
    public sealed record FlushShard(long Request) : Job;

    /// <summary>Updates the failures and the progress of erasure in the shard's checkpoint.</summary>
    public sealed record Report(string? CompactionError, string? IndexError, Timestamp ErasedUntil) : Job;
}
