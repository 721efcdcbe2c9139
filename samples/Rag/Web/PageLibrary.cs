using System.Collections.Immutable;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Web;

/// <summary>Everything that the page lists, and from which it decides whether an answer is out of date.</summary>
/// <param name="Sources">The typed sentences are one of them.</param>
internal sealed record PageLibrary(ImmutableArray<Source> Sources, bool IsIndexing)
{
    public static PageLibrary Of(ILibrary library) => new(
        library.Notes is { Count: > 0 } notes ? library.Sources.Add(TypedSentences.AsSource(notes)) : library.Sources,
        library.Status is { PendingFiles: > 0 } or { PendingVectors: > 0 });
}
