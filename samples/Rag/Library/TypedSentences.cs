using System.Collections.Immutable;
using System.Diagnostics;
using MiniMilvus.Client;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>The sentences that were added with "+". Each is one row, and has no file.</summary>
/// <param name="outside">A second connection, to measure when other clients see a write.</param>
internal sealed class TypedSentences(
    MilvusCollection collection, PassageStore store, PassageStore outside, PassageEmbedder embedder, AsyncSignal changed)
{
    /// <summary>The source of their rows and quotes.</summary>
    public const string Id = "";

    private const int CharsMax = 4_000;
    private static readonly TimeSpan VisibleTimeMax = TimeSpan.FromSeconds(30);

    private ImmutableSortedSet<string> _all = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public IReadOnlyCollection<string> All => _all;

    /// <summary>The sentences as the page lists them: a source whose files are named by their text.</summary>
    public static Source AsSource(IEnumerable<string> sentences) => new(Id, "Added sentences", Folder: null, IsTicked: true,
        [.. sentences.Select(text => new SourceFile(text, 1, null) { Version = PassageStore.HashOf(text)[..SourceFile.VersionLength] })]);

    public async Task LoadAsync(CancellationToken ct) => _all = _all.Union(await store.NotesAsync(ct));

    public async Task<NoteReceipt> AddAsync(string sentence, CancellationToken ct)
    {
        sentence = sentence.Trim();
        if (sentence.Length is 0 or > CharsMax)
        {
            throw MiniMilvusException.Invalid($"A sentence needs 1 to {CharsMax:N0} characters; found {sentence.Length:N0}.");
        }
        var note = (await embedder.EmbedAsync([CarryOver.Note(sentence)], ct))[0];
        // Open the second connection now, so that the time to the first hit excludes connecting.
        await outside.SearchAsync(note.Vector, [], 1, ct, ConsistencyLevel.Eventually);
        var start = Stopwatch.GetTimestamp();
        var id = await store.WriteNoteAsync(note, CancellationToken.None); // A canceled write might be stored, but not listed.
        var acknowledged = Stopwatch.GetTimestamp();
        ImmutableInterlocked.Update(ref _all, all => all.Add(sentence));
        changed.Pulse();
        while (!(await outside.SearchAsync(note.Vector, [], 3, ct, ConsistencyLevel.Eventually)).Any(p => p.Id == id))
        {
            if (Stopwatch.GetElapsedTime(acknowledged) > VisibleTimeMax)
            {
                throw new TimeoutException($"The sentence was acknowledged, but not found within {VisibleTimeMax.TotalSeconds:F0} s.");
            }
        }
        return new NoteReceipt(sentence, Stopwatch.GetElapsedTime(start, acknowledged), Stopwatch.GetElapsedTime(acknowledged));
    }

    public async Task RemoveAsync(string sentence, CancellationToken ct)
    {
        if (!_all.Contains(sentence))
        {
            throw MiniMilvusException.Invalid($"There is no added sentence \"{sentence}\". Give its whole text, as it was added.");
        }
        await collection.DeleteAsync(PassageStore.In(PassageSchema.Id, [PassageStore.IdOfNote(sentence)]), cancellationToken: ct);
        ImmutableInterlocked.Update(ref _all, all => all.Remove(sentence));
        changed.Pulse();
    }
}
