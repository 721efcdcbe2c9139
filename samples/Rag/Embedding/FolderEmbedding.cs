using System.Runtime.InteropServices;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Embedding;

/// <summary><c>--embed FOLDER FILE</c>: writes a vector for each distinct sentence to a .fvecs file, as input for runbooks.</summary>
internal static class FolderEmbedding
{
    public const string Option = "--embed";

    /// <summary>Returns the exit code.</summary>
    public static async Task<int> RunAsync(string folder, string path, TextWriter log)
    {
        if (!path.EndsWith(".fvecs", StringComparison.OrdinalIgnoreCase))
        {
            await log.WriteLineAsync($"{Option} writes the .fvecs format: expected a file name that ends in .fvecs, found '{path}'");
            return 2;
        }

        var sentences = FolderScan.Find(folder).SelectMany(found => SentencesOf(found, log)).Distinct().ToList();
        if (sentences.Count == 0)
        {
            await log.WriteLineAsync($"expected documents in {folder}, found no text");
            return 1;
        }

        using var model = new MiniLmEmbeddingGenerator(Environment.ProcessorCount, isQuantized: false);
        await using var file = new BinaryWriter(File.Create(path));
        var done = 0;
        foreach (var batch in sentences.Chunk(1000))
        {
            foreach (var embedding in await model.GenerateAsync(batch))
            {
                file.Write(embedding.Vector.Length);
                file.Write(MemoryMarshal.AsBytes(embedding.Vector.Span));
            }

            await log.WriteLineAsync($"Embedded {done += batch.Length:N0} of {sentences.Count:N0} sentences in {path}");
        }

        return 0;
    }

    private static IEnumerable<string> SentencesOf(FoundFile file, TextWriter log)
    {
        try
        {
            var bytes = file.SkippedBecause is { } reason ? throw new UnreadableFileException(reason) : File.ReadAllBytes(file.FullPath);
            return Chunker.Cut(file.Path, DocumentReader.Read(file.Path, bytes)).SelectMany(p => p.Units.Select(p.TextOf));
        }
        catch (Exception e) when (e is UnreadableFileException or IOException or UnauthorizedAccessException)
        {
            log.WriteLine($"Skipped {file.Path}: {e.Message}");
            return [];
        }
    }
}
