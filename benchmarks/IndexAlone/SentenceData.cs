using System.Runtime.InteropServices;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Benchmarks.IndexAlone;

/// <summary>
/// Real embeddings: 40,000 definitions of WordNet (Debian's package wordnet-base, free to use) and 1,000 others as queries, each a single
/// sentence or phrase, embedded by the model of the RAG sample. That takes minutes once; a run that is ended goes on where it stopped.
/// </summary>
internal static class SentenceData
{
    private const int Rows = 40_000;
    private const int Step = 1_000;
    private const int WordsMin = 6;
    private const string Folder = Experiments.WordNet.Folder;

    /// <param name="report">Is told how far the embedding is.</param>
    /// <param name="kind">"real", or nothing for made data.</param>
    /// <param name="rows">Of made data.</param>
    /// <param name="floats">Of made data.</param>
    public static async Task<IndexData> OpenAsync(Report report, List<string> kind, int rows, int floats)
    {
        if (kind is not ["real"])
        {
            return kind is []
                ? IndexData.Open(rows, floats)
                : throw new ArgumentException($"--data: expected real, found {kind[0]}");
        }

        var path = Path.Combine(IndexData.Folder, "sentences.f32");
        await EmbedAsync(report, path);
        return IndexData.Open(
            Rows, MiniLmEmbeddingGenerator.Dimension, "real-", _ => MemoryMarshal.Cast<byte, float>(File.ReadAllBytes(path)).ToArray());
    }

    private static async Task EmbedAsync(Report report, string path)
    {
        const int stepBytes = Step * MiniLmEmbeddingGenerator.Dimension * sizeof(float);
        using var file = new FileStream(path, FileMode.OpenOrCreate);
        var done = (int)(file.Length / stepBytes);
        if (done * Step >= Rows + IndexData.Queries)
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
        var count = Rows + IndexData.Queries;
        string[] chosen = [.. Enumerable.Range(0, count).Select(i => all[(long)i * all.Length / count])];
        var every = count / IndexData.Queries;
        return [.. chosen.Where((_, i) => i % every != 0), .. chosen.Where((_, i) => i % every == 0)];
    }
}
