using System.Diagnostics;
using MiniMilvus.Client;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Migrates a collection to another model or layout. It works from the stored rows, so the files need not exist, and it resumes after a
/// crash. A collection with layout 1 keeps only its typed sentences; its documents are read again from their folders.
/// </summary>
internal static class CarryOver
{
    private const int RowsAtOnce = 256;

    /// <param name="refit">Embeds everything again, even if the model is the same.</param>
    public static async Task CopyAsync(
        MilvusCollection old, PassageStore to, Embedder embedder, bool refit, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        await CollectionVersions.LoadAsync(old, ct);
        var schema = (await old.DescribeAsync(ct)).Schema;
        var from = new PassageStore(old) { MissingFields = [.. PassageSchema.StoredFields.Except(schema.Fields.Select(f => f.Name))] };
        var (model, notes) = (new PassageEmbedder(embedder), await from.NotesAsync(ct));
        if (!PassageSchema.CanCopy(schema.Description))
        {
            foreach (var note in await model.EmbedAsync([.. notes.Select(Note)], ct))
            {
                await to.WriteNoteAsync(note, ct);
            }
            return;
        }
        var keepsVectors = !refit && PassageSchema.HasModel(schema.Description, embedder.ModelHash);
        var (sources, files) = await RemainingAsync(from, to, ct);
        var rows = files.SelectMany(f => PassageStore.IdsOf(f.Source, f.File).Select(id => (Id: id, f.File.Path)))
            .Concat(notes.Select(note => (Id: PassageStore.IdOfNote(note), Path: ""))).ToList();
        var (done, start) = (0, Stopwatch.GetTimestamp());
        foreach (var part in rows.Chunk(RowsAtOnce))
        {
            await from.CopyAsync(part.Select(p => p.Id), to, ct, keepsVectors ? null : EmbedAsync);
            var front = keepsVectors ? IndexingFront.Keywords : IndexingFront.Vectors;
            progress?.Report(IndexingProgress.Since(start, front, part[^1].Path, done += part.Length, rows.Count));
        }
        foreach (var source in sources)
        {
            await to.WriteSourceAsync(source.Id, source.Encode(), embedder.Dimension, ct);
        }

        async Task<List<PassageRow>> EmbedAsync(List<PassageRow> part) =>
            [.. part.Zip(await model.EmbedAsync(part.ConvertAll(r => r.Content.Passage), ct), (row, p) => row with { Content = p })];
    }

    /// <summary>A typed sentence as a passage.</summary>
    public static Passage Note(string sentence)
    {
        var units = Sentences.Split(sentence, 0, sentence.Length)
            .Select(s => new Unit(s.Start, s.Length, TextBlockKind.Paragraph, null, null));
        return new Passage(0, "", 0, sentence, [.. units], []);
    }

    /// <summary>All sources, and the files that no earlier attempt has copied.</summary>
    private static async Task<(List<SourceDescription> Sources, List<(string Source, StoredFile File)> Files)> RemainingAsync(
        PassageStore from, PassageStore to, CancellationToken ct)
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
}
