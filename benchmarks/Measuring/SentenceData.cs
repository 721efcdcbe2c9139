using System.Runtime.InteropServices;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Benchmarks.Measuring;

/// <summary>
/// Real embeddings: 40,000 definitions of WordNet (Debian's package wordnet-base, free to use) and 1,000 others as queries, embedded by
/// the model of the RAG sample. The first run takes minutes and caches them; an interrupted one resumes.
/// </summary>
internal static class SentenceData
{
    public const int Rows = 40_000, Queries = 1_000, Dimension = MiniLmEmbeddingGenerator.Dimension;
    private const int Step = 1_000;
    private const int WordsMin = 6;
    private const string Folder = Experiments.WordNet.Folder;

    /// <returns>The vectors of <see cref="Sentences"/>, concatenated.</returns>
    public static async Task<float[]> VectorsAsync(Report report)
    {
        var path = Path.Combine(Bench.CacheFolder, "sentences.f32");
        await EmbedAsync(report, path);
        return MemoryMarshal.Cast<byte, float>(File.ReadAllBytes(path)).ToArray();
    }

    private static async Task EmbedAsync(Report report, string path)
    {
        const int stepBytes = Step * Dimension * sizeof(float);
        using var file = new FileStream(path, FileMode.OpenOrCreate);
        var done = (int)(file.Length / stepBytes);
        if (done * Step >= Rows + Queries)
        {
            return;
        }

        file.SetLength((long)done * stepBytes);
        file.Position = file.Length;
        var sentences = Sentences();
        using var model = new MiniLmEmbeddingGenerator(Environment.ProcessorCount, isQuantized: false);
        for (; done * Step < sentences.Length; done++)
        {
            foreach (var embedding in await model.GenerateAsync(sentences.Skip(done * Step).Take(Step)))
            {
                file.Write(MemoryMarshal.AsBytes(embedding.Vector.Span));
            }

            file.Flush();
            if (done % 5 == 4)
            {
                report.Note($"{(done + 1) * Step:N0} of {sentences.Length:N0} sentences are embedded");
            }
        }
    }

    /// <summary>Definitions of some length, all over the dictionary; every 41st is a query, and those come last.</summary>
    public static string[] Sentences()
    {
        if (!Directory.Exists(Folder))
        {
            throw new FileNotFoundException($"expected {Folder} of Debian's package wordnet-base, found none");
        }

        string[] all = [.. Experiments.WordNet.Definitions().Where(text => text.Count(c => c == ' ') >= WordsMin - 1)];
        var count = Rows + Queries;
        string[] chosen = [.. Enumerable.Range(0, count).Select(i => all[(long)i * all.Length / count])];
        var every = count / Queries;
        return [.. chosen.Where((_, i) => i % every != 0), .. chosen.Where((_, i) => i % every == 0)];
    }
}
