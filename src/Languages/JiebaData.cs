using System.IO.Compression;

namespace MiniMilvus.Languages;

/// <summary>Jieba's dictionary and hidden Markov model.</summary>
internal static class JiebaData
{
    public static Stream Open(string name) =>
        new ZipArchive(typeof(JiebaData).Assembly.GetManifestResourceStream("jieba.zip")!).GetEntry(name)!.Open();
}
