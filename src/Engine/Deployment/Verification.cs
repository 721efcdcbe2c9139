using System.Runtime.CompilerServices;
using MiniMilvus.Segments;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// Reads every block of every log and every object of segments and deletes, beside their owner or without it, and changes nothing.
/// </summary>
public sealed class Verification(LogInspector logs, ObjectCheck objects)
{
    public long Logs { get; private set; }

    public long Segments { get; private set; }

    public long Blocks { get; private set; }

    public long Entries { get; private set; }

    public long TornTails { get; private set; }

    public long Objects { get; private set; }

    public long ObjectBytes { get; private set; }

    public async IAsyncEnumerable<Verified> RunAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var log in logs.InspectAllAsync(ct))
        {
            Logs++;
            foreach (var problem in log.Problems)
            {
                yield return new Verified(0, problem);
            }

            foreach (var segment in log.Segments)
            {
                Segments++;
                await foreach (var stretch in RetainedLog.ReadAsync(logs, log, segment, payloads: true, ct))
                {
                    foreach (var block in stretch.Blocks)
                    {
                        (Blocks, Entries) = (Blocks + 1, Entries + block.Entries.Count);
                        TornTails += block.Verdict == BlockVerdict.TornTail ? 1 : 0;
                        var problem = block.Verdict == BlockVerdict.Damaged ? $"{block.Where}: {block.Problem}" : null;
                        yield return problem is not null && stretch.Kind == StretchKind.Unneeded
                            ? new Verified(block.PayloadBytes, null, Note: $"{problem}; " + (stretch.First >= segment.End
                                ? $"the segment ends at {segment.End}" : $"the log is truncated until {log.TruncatedUntil}")
                                + ": these bytes are no longer needed")
                            : new Verified(block.PayloadBytes, problem);
                        foreach (var replica in segment.End <= log.TruncatedUntil ? [] : block.BadReplicas)
                        {
                            yield return new(0, $"log '{log.Name}', segment {segment.Number}: {replica}") { IsRedundant = true };
                        }
                    }
                }
            }
        }

        await foreach (var found in objects.CheckAsync(ct))
        {
            (Objects, ObjectBytes) = (Objects + 1, ObjectBytes + found.Bytes);
            yield return new Verified(found.Bytes, found.Problem, found.Key);
        }
    }
}
