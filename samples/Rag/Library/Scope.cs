using System.Collections.Immutable;
using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// The part of the library that one caller sees: the folders that it was given, or the saved selection and the typed sentences if it was
/// given none. The set of sources is fixed when a request starts.
/// </summary>
internal sealed class Scope(IReadOnlyList<string> folders, SourceList sources, SourceSync sync, UpdateLog updates)
{
    /// <summary>The unticked files and folders inside sources. A caller that names its folders sees them whole.</summary>
    private readonly List<DocumentId> _excluded =
        folders.Count > 0 ? [] : [.. sources.Ticked.SelectMany(id => sources.ExcludedFrom(id), (id, path) => new DocumentId(id, path))];

    public bool IsSelection => folders.Count == 0;

    public ImmutableArray<string> Ids { get; } = [.. folders.Count == 0 ? sources.Ticked : folders.Select(SourceList.IdOf).Distinct()];

    /// <summary>The values of the source column that a query may match. Typed sentences have the empty one.</summary>
    public ImmutableArray<string> SearchedIds => IsSelection ? Ids.Add("") : Ids;

    /// <summary>Appended to a filter, this leaves out the excluded paths. "0" is the character after "/".</summary>
    public string Restriction => string.Concat(_excluded.Select(e =>
        $" and not ({PassageSchema.Source} == {Filter.Quote(e.Source)} and ({PassageSchema.Path} == {Filter.Quote(e.Path)}"
        + $" or ({PassageSchema.Path} > {Filter.Quote(e.Path + "/")} and {PassageSchema.Path} < {Filter.Quote(e.Path + "0")})))"));

    public ImmutableArray<Source> Sources =>
        [.. sources.All.Where(s => Ids.Contains(s.Id)).Select(s => s with { Files = s.Files.RemoveAll(f => !Includes(s.Id, f.Path)) })];

    public IndexingStatus Status => sync.StatusOf(Ids);

    public ImmutableArray<FileUpdate> Updates => IsSelection ? updates.Latest(Ids) : updates.Renumbered(Ids);

    /// <summary>The searchable files, most recently changed first.</summary>
    public IEnumerable<DocumentId> Files =>
        from id in Ids
        let files = sources.FilesOf(id)
        from file in files?.Within("") ?? []
        where file.Passages > 0 && !files!.Served.IsWithdrawn(file.Path) && Includes(id, file.Path)
        orderby file.Modified descending
        select new DocumentId(id, file.Path);

    /// <summary>False for a file at or below an excluded path.</summary>
    public bool Includes(string source, string path) =>
        !_excluded.Exists(e => e.Source == source && $"{path}/".StartsWith($"{e.Path}/", StringComparison.Ordinal));

    /// <summary>Those of the documents that are in this scope or, if there are none, the most recently changed files.</summary>
    public List<DocumentId> OrNewest(IEnumerable<DocumentId> documents)
    {
        var kept = documents.Where(file => Ids.Contains(file.Source) && Includes(file.Source, file.Path))
            .Where(file => sources.FilesOf(file.Source)?[file.Path].Passages > 0).ToList();
        return kept.Count > 0 ? kept : [.. Files.Take(3)];
    }
}
