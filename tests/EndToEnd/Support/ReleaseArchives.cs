using System.Formats.Tar;
using System.IO.Compression;

namespace MiniMilvus.EndToEnd;

/// <summary>The data that earlier releases stored, which the scripts <c>node/record-*.mjs</c> have archived in <c>Releases/</c>.</summary>
internal static class ReleaseArchives
{
    public static async Task ExtractAsync(string name, string folder)
    {
        await using var file = File.OpenRead(Path.Combine(Tools.Root, "tests/EndToEnd/Releases", $"{name}.tar.br"));
        await using var tar = new BrotliStream(file, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(tar, folder, overwriteFiles: false);
    }
}
