using System.Diagnostics;
using MiniMilvus.Client;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Copies everything into another collection. For another model it is embedded again from the stored texts: the files themselves need not
/// be there any more. From collections of earlier versions, whose columns were others, typed sentences come along; documents are
/// read again from their folders.
/// </summary>
internal sealed class CarryOver(PassageStore from, PassageStore to, PassageEmbedder embedder)
{
    private const int PassagesAtOnce = 48;
    private const int RowsAtOnce = 512;

    public async Task CopyNotesAsync(CancellationToken ct)
    {
        foreach (var part in (await from.NotesAsync(ct)).Select(Note).Chunk(PassagesAtOnce))
        {
            foreach (var note in await embedder.EmbedAsync(part, ct))
            {
                await to.WriteNoteAsync(note, ct);
            }
        }
    }

    /// <summary>Copies typed sentences, files and sources with the vectors that they have: the model is the same.</summary>
    public async Task CopyAsStoredAsync(int dimension, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        await from.CopyAsync([.. (await from.NotesAsync(ct)).Select(PassageStore.IdOfNote)], to, ct);
        var (sources, files) = await LeftAsync(ct);
        var total = files.Sum(f => f.File.Passages);
        var done = 0;
        var start = Stopwatch.GetTimestamp();
        var rows = files.SelectMany(f => PassageStore.IdsOf(f.Source, f.File).Select(id => (Id: id, f.File.Path)));
        foreach (var part in rows.Chunk(RowsAtOnce))
        {
            await from.CopyAsync([.. part.Select(p => p.Id)], to, ct);
            done += part.Length;
            var left = Stopwatch.GetElapsedTime(start) * ((double)(total - done) / done);
            progress?.Report(new IndexingProgress(part[^1].Path, done, total, left));
        }
        await WriteSourcesAsync(sources, dimension, ct);
    }

    public async Task CopySourcesAsync(int dimension, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var (sources, files) = await LeftAsync(ct);
        var total = files.Sum(f => f.File.Passages);
        var done = 0;
        var start = Stopwatch.GetTimestamp();
        foreach (var (source, file) in files)
        {
            var embedded = new List<EmbeddedPassage>();
            foreach (var part in (await from.PassagesAsync(source, file.Path, ct)).Select(p => p.Passage).Chunk(PassagesAtOnce))
            {
                embedded.AddRange(await embedder.EmbedAsync(part, ct));
                done += part.Length;
                var left = Stopwatch.GetElapsedTime(start) * ((double)(total - done) / done);
                progress?.Report(new IndexingProgress(file.Path, done, total, left));
            }
            await to.WriteAsync(source, file.Path, file.Hash, embedded, ct);
        }
        await WriteSourcesAsync(sources, dimension, ct);
    }

    /// <summary>A typed sentence as a passage.</summary>
    public static Passage Note(string sentence)
    {
        var units = Sentences.Split(sentence, 0, sentence.Length)
            .Select(s => new Unit(s.Start, s.Length, TextBlockKind.Paragraph, null, null));
        return new Passage(0, "", 0, sentence, [.. units], []);
    }

    /// <summary>All sources, and the files that no earlier try has copied.</summary>
    private async Task<(List<SourceDescription> Sources, List<(string Source, StoredFile File)> Files)> LeftAsync(CancellationToken ct)
    {
        await from.RecoverAsync(ct);
        var sources = (await from.SourcesAsync(ct)).Select(SourceDescription.Decode).ToList();
        var files = new List<(string Source, StoredFile File)>();
        foreach (var source in sources)
        {
            var there = (await to.FilesAsync(source.Id, ct)).ToHashSet();
            files.AddRange((await from.FilesAsync(source.Id, ct)).Where(f => !there.Contains(f)).Select(f => (source.Id, f)));
        }
        return (sources, files);
    }

    private async Task WriteSourcesAsync(List<SourceDescription> sources, int dimension, CancellationToken ct)
    {
        foreach (var source in sources)
        {
            await to.WriteSourceAsync(source.Id, source.Encode(), dimension, ct);
        }
    }
}
