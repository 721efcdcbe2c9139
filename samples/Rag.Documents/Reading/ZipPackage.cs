using System.IO.Compression;
using System.Xml;
using System.Xml.Linq;

namespace MiniMilvus.Rag.Reading;

/// <summary>Checks the zip archive of an Office file or an EPUB before a parser loads any part of it.</summary>
internal static class ZipPackage
{
    /// <summary>Limits what decompression adds, so images and videos, which are already compressed, do not count.</summary>
    public const long ExpansionBytesMax = 100 * 1024 * 1024;

    /// <summary>The parsers recurse, and a stack overflow would end the process.</summary>
    private const int XmlDepthMax = 256;

    /// <summary>The signature of an OLE compound file: a pre-2007 Office file, or the wrapper of an encrypted one.</summary>
    public static ReadOnlySpan<byte> CompoundFileSignature => [0xD0, 0xCF, 0x11, 0xE0];

    private static ReadOnlySpan<byte> EncryptedStreamName => "E\0n\0c\0r\0y\0p\0t\0e\0d\0P\0a\0c\0k\0a\0g\0e\0"u8;

    public static bool IsZip(byte[] bytes) => bytes.AsSpan().StartsWith("PK\u0003\u0004"u8);

    /// <exception cref="UnreadableFileException">The file is encrypted, is not a zip archive, or expands too much.</exception>
    public static MemoryStream Open(string name, byte[] bytes)
    {
        if (bytes.AsSpan().StartsWith(CompoundFileSignature))
        {
            throw bytes.AsSpan().IndexOf(EncryptedStreamName) >= 0
                ? new UnreadableFileException("a password-protected Office file")
                : OldOfficeFile(name);
        }
        if (!IsZip(bytes))
        {
            throw new UnreadableFileException($"not a {Path.GetExtension(name)} file, despite its extension");
        }
        try
        {
            // The declared lengths are enough: ZipArchive stops decompressing an entry at its declared length.
            using var zip = new ZipArchive(new MemoryStream(bytes));
            if (zip.Entries.Sum(e => (double)e.Length) - bytes.Length > ExpansionBytesMax)
            {
                throw new UnreadableFileException($"expands by more than {ExpansionBytesMax >> 20} MB when unzipped");
            }
            return zip.Entries.Any(IsNestedTooDeeply)
                ? throw new UnreadableFileException($"damaged: XML nested more than {XmlDepthMax} levels deep")
                : new MemoryStream(bytes);
        }
        catch (InvalidDataException e)
        {
            throw new UnreadableFileException("damaged: the zip archive is truncated or corrupt", e);
        }
    }

    /// <summary>Some generators, such as R's openxlsx, refer to parts that they never write. Excel ignores that; the SDK fails.</summary>
    public static MemoryStream WithoutDanglingRelationships(Stream package)
    {
        var copy = new MemoryStream();
        package.CopyTo(copy);
        using var zip = new ZipArchive(copy, ZipArchiveMode.Update, leaveOpen: true);
        var parts = zip.Entries.Select(e => Uri.UnescapeDataString(e.FullName)).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in zip.Entries.Where(IsRelationshipList))
        {
            using var stream = entry.Open();
            using var reader = XmlReader.Create(stream);
            var xml = XDocument.Load(reader);
            var owner = entry.FullName.Replace("_rels/", "", StringComparison.Ordinal);
            xml.Elements().Elements().Where(r => r.Attribute("TargetMode")?.Value != "External"
                && !parts.Contains(Resolve(owner, r.Attribute("Target")?.Value ?? ""))).Remove();
            stream.SetLength(0);
            xml.Save(stream);
        }
        return copy;
    }

    private static bool IsNestedTooDeeply(ZipArchiveEntry entry)
    {
        try
        {
            // Unlike the reader that XmlReader.Create returns, this one tolerates the undeclared entities of XHTML.
            using var reader = new XmlTextReader(entry.Open()) { DtdProcessing = DtdProcessing.Ignore, XmlResolver = null };
            while (reader.Read())
            {
                if (reader.Depth > XmlDepthMax)
                {
                    return true;
                }
            }
            return false;
        }
        catch (XmlException)
        {
            // An image, or a malformed part that its parser will report.
            return false;
        }
    }

    // When macOS zips a folder, it adds a binary "._name" beside each file.
    private static bool IsRelationshipList(ZipArchiveEntry entry) =>
        entry.Name.EndsWith(".rels", StringComparison.Ordinal) && !entry.Name.StartsWith("._", StringComparison.Ordinal);

    /// <summary>The entry name that a URL, relative to the entry <paramref name="from"/>, refers to.</summary>
    public static string Resolve(string from, string url) =>
        Uri.UnescapeDataString(new Uri(new Uri($"zip://package/{from}"), url).AbsolutePath[1..]);

    public static UnreadableFileException OldOfficeFile(string name) => new(Path.GetExtension(name).ToUpperInvariant() switch
    {
        ".MSG" => "an Outlook message: save it as .eml",
        ['.', 'X', ..] => "an old Office file: save it as .xlsx",
        ['.', 'P', ..] => "an old Office file: save it as .pptx",
        _ => "an old Office file: save it as .docx",
    });
}
