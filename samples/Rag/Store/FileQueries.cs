using System.Runtime.CompilerServices;
using System.Text;
using MiniMilvus.Client;

namespace MiniMilvus.Rag.Store;

/// <param name="Modified">In Unix seconds.</param>
/// <param name="Properties">The front matter as JSON.</param>
internal sealed record ListedFile(string Source, string Path, long Modified, string Properties);

/// <summary>Finds whole files. A filter must select all rows of a file or none.</summary>
internal sealed class FileQueries(PassageStore store)
{
    private const int PageRows = 4_000, PassageRows = 1_000;

    /// <summary>Reads the head rows, which only current versions have.</summary>
    public async Task<List<ListedFile>> ListAsync(string filter, CancellationToken ct)
    {
        string[] fields = [PassageSchema.Source, PassageSchema.Path, PassageSchema.Modified, PassageSchema.Properties];
        return await store.ScanAsync($"{PassageSchema.Ordinal} == 0 and {filter}", fields, PageRows, ct)
            .SelectMany(page => page.Column<string>(PassageSchema.Path).Data.Select((path, i) => new ListedFile(
                page.Column<string>(PassageSchema.Source).Data[i], path, page.Column<long>(PassageSchema.Modified).Data[i],
                page.Column<string>(PassageSchema.Properties).Data[i])))
            .ToListAsync(ct);
    }

    /// <summary>The first passage of each file that was read with a warning or in a detected encoding.</summary>
    public IAsyncEnumerable<StoredPassage> WithRemarkAsync(CancellationToken ct) =>
        store.ScanAsync($"{PassageSchema.Ordinal} == 0 and {PassageLayout.HasRemark}", PassageSchema.PassageFields, PassageRows, ct)
            .SelectMany(PassageRow.ReadPassages);

    public async Task<string> TextAsync(ListedFile file, CancellationToken ct) =>
        string.Concat((await store.PassagesAsync(file.Source, file.Path, ct)).Select(p => p.Passage.Text));

    /// <summary>Evenly spaced passages of the files' current versions, and whether they are all.</summary>
    public async Task<(List<StoredPassage> Passages, bool IsWhole)> SampleAsync(
        string filter, int count, IEnumerable<string> sources, CancellationToken ct)
    {
        var heads = await store.ScanAsync($"{PassageSchema.Ordinal} == 0 and ({filter})", [PassageSchema.FilePassages], PageRows, ct)
            .SelectMany(page => page.Column<string>(PassageSchema.Id).Data.Zip(page.Column<long>(PassageSchema.FilePassages).Data))
            .ToListAsync(ct);
        var ids = heads.SelectMany(h => Spread((int)h.Second, count / heads.Count), (h, i) => $"{PassageStore.VersionOf(h.First)}#{i:D6}");
        var passages = await store.GetAsync([.. ids], sources, ct);
        return (passages.FindAll(p => p.Passage.Units.Length > 0), passages.Count == heads.Sum(head => head.Second));
    }

    /// <summary>At most <paramref name="count"/> evenly spaced indexes, from the first to the last.</summary>
    public static IEnumerable<int> Spread(int length, int count) =>
        Enumerable.Range(0, Math.Clamp(count, 0, length)).Select(i => i * (length - 1) / Math.Max(1, Math.Min(count, length) - 1));

    public bool IsServed(ListedFile file) => store.IsServed(file.Source, file.Path);

    /// <summary>The passages of each file that contains a text, ignoring case. LIKE would miss a match that spans two passages.</summary>
    public async IAsyncEnumerable<IReadOnlyList<StoredPassage>> ContainingAsync(
        string text, string filter, [EnumeratorCancellation] CancellationToken ct)
    {
        string[] fields = [PassageSchema.Id, PassageSchema.Source, PassageSchema.Path, PassageSchema.Text];
        var (window, candidates) = (new StringBuilder(), new HashSet<(string Source, string Path)>());
        // An iterator returns rows in key order, so the passages of a version are consecutive.
        await foreach (var page in store.ScanAsync(filter, fields, PageRows, ct))
        {
            foreach (var (i, passage) in page.Column<string>(PassageSchema.Text).Data.Index())
            {
                window.Remove(0, Math.Max(0, window.Length - text.Length + 1)).Append(passage);
                if (window.ToString().Contains(text, StringComparison.OrdinalIgnoreCase))
                {
                    candidates.Add((page.Column<string>(PassageSchema.Source).Data[i], page.Column<string>(PassageSchema.Path).Data[i]));
                }
            }
        }
        // The scan also saw hidden versions, so the caller must search the returned text again.
        foreach (var (source, path) in candidates.OrderBy(f => f.Path, StringComparer.Ordinal).Where(f => store.IsServed(f.Source, f.Path)))
        {
            yield return await store.PassagesAsync(source, path, ct);
        }
    }
}
