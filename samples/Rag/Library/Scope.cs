using System.Collections.Immutable;
using MiniMilvus.Rag.Answering;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// The part of the library that one caller sees: the folders that it was given, or the saved selection and the typed sentences if it was
/// given none. The set of sources is fixed when a request starts.
/// </summary>
internal sealed class Scope(IReadOnlyList<string> folders, SourceList sources, SourceSync sync, UpdateLog updates)
{
    public bool IsSelection => folders.Count == 0;

    public ImmutableArray<string> Ids { get; } = [.. folders.Count == 0 ? sources.Ticked : folders.Select(SourceList.IdOf).Distinct()];

    /// <summary>The values of the source column that a query may match. Typed sentences have the empty one.</summary>
    public ImmutableArray<string> SearchedIds => IsSelection ? Ids.Add("") : Ids;

    public ImmutableArray<Source> Sources => sources.All.RemoveAll(s => !Ids.Contains(s.Id));

    public IndexingStatus Status => sync.StatusOf(Ids);

    public ImmutableArray<FileUpdate> Updates => IsSelection ? updates.Latest(Ids) : updates.Renumbered(Ids);

    /// <summary>The searchable files, most recently changed first.</summary>
    public IEnumerable<DocumentId> Files =>
        from id in Ids
        let files = sources.FilesOf(id)
        from file in files?.Within("") ?? []
        where file.Passages > 0 && !files!.Served.IsWithdrawn(file.Path)
        orderby file.Modified descending
        select new DocumentId(id, file.Path);

    /// <summary>Those of the documents that are in this scope or, if there are none, the most recently changed files.</summary>
    public List<DocumentId> OrNewest(IEnumerable<DocumentId> documents) =>
        documents.Where(file => Ids.Contains(file.Source) && sources.FilesOf(file.Source)?[file.Path].Passages > 0).ToList() is [_, ..] kept
            ? kept
            : [.. Files.Take(3)];
}
