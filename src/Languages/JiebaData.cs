namespace MiniMilvus.Languages;

/// <summary>Jieba's dictionary and hidden Markov model.</summary>
internal static class JiebaData
{
    public static Stream Open(string name) => typeof(JiebaData).Assembly.GetManifestResourceStream($"jieba/{name}")!;
}
