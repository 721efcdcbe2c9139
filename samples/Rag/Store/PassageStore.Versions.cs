using MiniMilvus.Client;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <content>
/// Atomic replacement (see README.md). Each version of a file has its own rows. Row 0, the head, holds either the first
/// passage or a marker that hides the whole version. One upsert swaps the heads of two versions, and an upsert is a log transaction.
/// </content>
internal sealed partial class PassageStore
{
    private const int FilesPerCommit = 64;
    private const int MarkersMax = 16 * FilesPerCommit;

    private static readonly string IsMarker = $"{PassageSchema.Source} == \"{PassageSchema.MarkersSource}\"";

    /// <summary>Adds, replaces or removes files, each atomically. Safe to retry. A file must have one writer at a time.</summary>
    public async Task ReplaceAsync(string source, IEnumerable<FileVersion> files, CancellationToken ct)
    {
        foreach (var group in files.Chunk(FilesPerCommit))
        {
            var heads = await HeadsAsync(source, group.Select(f => f.Path), ct);
            await DeleteAsync(heads.Where(h => h.Kind == PassageSchema.MarkerKind).SelectMany(RowsOf)); // left by a failed attempt
            var current = heads.FindAll(h => h.Kind == PassageSchema.DocumentKind);
            var outdated = current.FindAll(h => !group.Any(f => IsHeadOf(h, f)));
            var rows = group.Where(f => !current.Exists(h => IsHeadOf(h, f))).SelectMany(f => f.Passages.Select(p => new PassageRow(
                IdOf(source, f.Path, f.Hash, p.Passage.Ordinal), source, f.Path, f.Hash, PassageSchema.DocumentKind, f.Passages.Count, p,
                f.Modified, f.Properties))).ToList();
            var newHeads = rows.FindAll(r => r.Content.Passage.Ordinal == 0);
            var batches = rows.Where(r => r.Content.Passage.Ordinal > 0).Chunk(WriteRowsMax).DefaultIfEmpty([]).ToList();
            foreach (var batch in batches[..^1])
            {
                // Writes are not canceled in flight: an abandoned one could overtake the next attempt.
                ct.ThrowIfCancellationRequested();
                await UpsertAsync([.. batch, .. newHeads.Select(MarkerFor)], CancellationToken.None);
            }
            if (batches is [[var first, ..], _, ..]
                && await collection.CountAsync(In(PassageSchema.Id, [first.Id]), ConsistencyLevel.Strong, ct) == 0)
            {
                throw new IOException($"Another process opened the store and discarded the unfinished update of {first.Path}.");
            }
            if (newHeads.Count + outdated.Count > 0)
            {
                await UpsertAsync([.. batches[^1], .. newHeads, .. outdated.Select(MarkerFor)], CancellationToken.None); // the commit
            }
            await DeleteAsync(outdated.SelectMany(RowsOf));
            // A touched file's head gets the new date last, so an interrupted update is repeated.
            var dates = group.ToDictionary(f => f.Path, f => f.Modified);
            await CopyAsync(
                current.Except(outdated).Where(h => h.Modified != dates[h.Path]).SelectMany(RowsOf), this, ct,
                row => row with { Modified = dates[row.Path] });
        }

        static bool IsHeadOf(PassageRow head, FileVersion file) => head.Path == file.Path && head.Hash == file.Hash;

        IEnumerable<string> RowsOf(PassageRow head) => IdsOf(source, new StoredFile(head.Path, head.Hash, head.FilePassages));

        PassageRow MarkerFor(PassageRow head) => head with
        {
            Source = PassageSchema.MarkersSource, Kind = PassageSchema.MarkerKind,
            Content = new EmbeddedPassage(new Passage(0, "", 0, source, [], []), head.Content.Vector, Terms: ""),
        };
    }

    public Task WriteAsync(string source, string path, string hash, IReadOnlyList<EmbeddedPassage> passages, CancellationToken ct) =>
        ReplaceAsync(source, [new FileVersion(path, hash, passages)], ct);

    /// <summary>Keeps one complete version of each file and deletes the rest. Earlier releases left such rows without a marker.</summary>
    public async Task RecoverAsync(CancellationToken ct)
    {
        string[] fields = [PassageSchema.Id, PassageSchema.Source, PassageSchema.Path, PassageSchema.FilePassages];
        var rows = await ScanAsync($"{IsDocument} or {IsMarker}", fields, QueryRowsMax, ct)
            .SelectMany(page => page.Column<string>(PassageSchema.Id).Data.Select((id, i) => (
                Id: id, Source: page.Column<string>(PassageSchema.Source).Data[i], Path: page.Column<string>(PassageSchema.Path).Data[i],
                Total: page.Column<long>(PassageSchema.FilePassages).Data[i]))).ToListAsync(ct);
        var kept = rows.Where(r => r.Source != PassageSchema.MarkersSource).GroupBy(r => VersionOf(r.Id))
            .Where(v => v.Count() == v.First().Total).DistinctBy(v => (v.First().Source, v.First().Path)).Select(v => v.Key).ToHashSet();
        await DeleteAsync(rows.Select(r => r.Id).Where(id => !kept.Contains(VersionOf(id))).Reverse());
    }

    public static string VersionOf(string id) => id.Split('#')[0];

    public static string In(string field, IEnumerable<string> values) => $"{field} in [{string.Join(", ", values.Select(Filter.Quote))}]";

    private async Task<List<PassageRow>> HeadsAsync(string source, IEnumerable<string> paths, CancellationToken ct)
    {
        var rows = await QueryAsync(
            $"{PassageSchema.Ordinal} == 0 and {In(PassageSchema.Path, paths)} "
            + $"and ({In(PassageSchema.Source, [source])} or ({IsMarker} and {In(PassageSchema.Text, [source])}))",
            PassageSchema.StoredFields, ct);
        return PassageRow.Read(rows);
    }

    /// <param name="ids">A marker must come after the rows that it hides.</param>
    private async Task DeleteAsync(IEnumerable<string> ids)
    {
        foreach (var part in ids.Chunk(PassagesAtOnce))
        {
            await collection.DeleteAsync(In(PassageSchema.Id, part), cancellationToken: CancellationToken.None);
        }
    }
}
