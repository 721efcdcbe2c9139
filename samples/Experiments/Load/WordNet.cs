namespace MiniMilvus.Experiments;

/// <summary>Real text to embed: the definitions of Princeton University's WordNet 3.0, from Debian's package wordnet-base.</summary>
internal static class WordNet
{
    public const string Folder = "/usr/share/wordnet";

    public static IEnumerable<string> Definitions() => ((string[])["noun", "verb", "adj", "adv"])
        .SelectMany(part => File.ReadLines(Path.Combine(Folder, $"data.{part}")))
        .SelectMany(line => line.Split(" | ", 2).Skip(1), (_, gloss) => gloss.Split(';')[0].Trim()).Distinct();

    /// <summary>Returns a file with the embeddings of a random sample. It is computed once for each folder.</summary>
    public static async Task<string> EmbedAsync(string output, int count, CancellationToken ct)
    {
        var file = Path.GetFullPath(Path.Combine(output, "wordnet.fvecs"));
        if (!File.Exists(file))
        {
            RunOptions.Require(Directory.Exists(Folder), $"expected WordNet in {Folder}; install wordnet-base, or use --vectors or --text");
            var (texts, random) = (Directory.CreateDirectory($"{file}.texts").FullName, new Random(1));
            foreach (var (i, chunk) in Definitions().OrderBy(_ => random.Next()).Take(count).Chunk(1000).Index())
            {
                await File.WriteAllLinesAsync(Path.Combine(texts, $"{i:000}.txt"), chunk.Select(text => $"{text}.\n"), ct);
            }

            await VectorSet.EmbedAsync(texts, $"{file}.partial.fvecs", ct);
            File.Move($"{file}.partial.fvecs", file);
            Directory.Delete(texts, recursive: true);
        }

        return file;
    }
}
