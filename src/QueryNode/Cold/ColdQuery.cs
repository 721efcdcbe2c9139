using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>A scalar query over resident and cold segments. It merges the first rows of each cold segment by key.</summary>
internal sealed class ColdQuery(ColdRead read, RetrieveRequest request, QueryNodeOptions options, IComputePool pool, MessageRoom room)
{
    public async Task<RetrieveResult> RunAsync(CancellationToken ct)
    {
        var keys = FilterExpression.TryGetPrimaryKeys(read.Resident.Filter, read.Resident.Schema);
        var parts = read.Parts.Where(p => p.MayHave(keys));
        if (request.CountOnly)
        {
            var byAll = parts.ToLookup(read.SeesAllOf);
            var count = byAll[true].Sum(p => p.Stored.Record.Rows);
            await read.StreamAsync(byAll[false], (view, _, token) =>
                view.RunAsync(pool, () => Interlocked.Add(ref count, RetrieverOf(view, token).Count(keys)), token), ct);
            return new RetrieveResult([], count, read.Resident.At);
        }

        var all = new List<FoundRow>();
        var whole = RetrieverOf(read.Resident, ct);
        await read.StreamAsync(parts, (view, stored, token) => view.RunAsync(pool, () =>
        {
            var found = RetrieverOf(view, token).FindFirst(keys);
            var excerpt = stored is null ? null : Excerpt.Of(stored, view.Segments[0], found.Select(f => f.Row), view.Schema);
            lock (all)
            {
                all.AddRange(found.Select(f => f with { Segment = excerpt ?? f.Segment }));
                return all.Count > 2 * whole.End ? whole.KeepFirst(all) : all;
            }
        }, token), ct);
        var rows = await read.Resident.RunAsync(pool, () => whole.Page(whole.KeepFirst(all)), ct);
        await read.AddOutputAsync(rows, ct);
        return await whole.GatherAsync(whole.Cut(rows));
    }

    private SegmentRetriever RetrieverOf(ReadView view, CancellationToken ct) => new(view, request, options, pool, room, ct);
}
