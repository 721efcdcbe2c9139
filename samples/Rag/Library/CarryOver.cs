using System.Diagnostics;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Migrates a collection to another model or layout. It works from the stored rows, so the files need not exist, and leaves new vectors to
/// <see cref="VectorFront"/>. A collection with layout 1 keeps only its typed sentences; its documents are read again from their folders.
/// </summary>
internal static class CarryOver
{
    private const int RowsAtOnce = 256;

    /// <summary>Moves the alias to the collection for this model.</summary>
    /// <param name="refit">Discards all vectors, even if the model is the same.</param>
    public static async Task OpenAsync(
        CollectionVersions versions, KeptVectors kept, Embedder embedder, bool refit, IProgress<IndexingProgress>? progress,
        CancellationToken ct)
    {
        var old = await versions.CurrentAsync(ct) is { } current ? await versions.ModelOfAsync(current, ct) : null;
        foreach (var unfinished in (await versions.AllAsync(ct)).Where(v => v.Collection.Name != old?.Collection.Name))
        {
            await kept.SaveAsync(unfinished, ct);
            await unfinished.Collection.DropAsync(ct);
        }
        var target = await versions.OpenAsync(embedder, refit, ct);
        if (old is not null && old.Collection.Name != target.Name)
        {
            var keepsVectors = !refit && old.Is(embedder);
            if (!keepsVectors)
            {
                await (refit ? kept.ClearAsync(ct) : kept.SaveAsync(old, ct));
            }
            var from = await CollectionVersions.ReadAsync(old, ct);
            var (notes, canCopy) = (await from.NotesAsync(ct), PassageSchema.CanCopy(old.Schema.Description));
            if (canCopy)
            {
                await CopyAsync(from, target, embedder.Dimension, keepsVectors, progress, ct);
            }
            if (canCopy && keepsVectors)
            {
                await from.CopyAsync(notes.Select(PassageStore.IdOfNote), target, ct);
            }
            else
            {
                foreach (var note in await new PassageEmbedder(embedder, kept).EmbedAsync([.. notes.Select(Note)], ct))
                {
                    await target.WriteNoteAsync(note, ct);
                }
            }
        }
        await versions.SwitchToAsync(target.Name, ct);
        await kept.PruneAsync(target, ct);
    }

    /// <summary>A typed sentence as a passage.</summary>
    public static Passage Note(string sentence)
    {
        var units = Sentences.Split(sentence, 0, sentence.Length)
            .Select(s => new Unit(s.Start, s.Length, TextBlockKind.Paragraph, null, null));
        return new Passage(0, "", 0, sentence, [.. units], []);
    }

    private static async Task CopyAsync(
        PassageStore from, PassageStore to, int dimension, bool keepsVectors, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        await from.RecoverAsync(ct);
        var rows = new List<(string Id, string Path)>();
        foreach (var source in (await from.SourcesAsync(ct)).Select(SourceDescription.Decode))
        {
            await to.WriteSourceAsync(source.Id, source.Encode(), dimension, ct);
            var files = await from.FilesAsync(source.Id, ct);
            rows.AddRange(files.SelectMany(f => PassageStore.IdsOf(source.Id, f), (f, id) => (id, f.Path)));
        }
        var (done, start, placeholder) = (0, Stopwatch.GetTimestamp(), new float[dimension]);
        foreach (var part in rows.Chunk(RowsAtOnce))
        {
            await from.CopyAsync(part.Select(p => p.Id), to, ct, keepsVectors ? null : WithoutVector);
            progress?.Report(IndexingProgress.Since(start, IndexingFront.Keywords, part[^1].Path, done += part.Length, rows.Count));
        }

        PassageRow WithoutVector(PassageRow row) =>
            row with { Content = row.Content with { Vector = placeholder, HasVector = row.Content.Passage.CleanText.Length == 0 } };
    }
}
