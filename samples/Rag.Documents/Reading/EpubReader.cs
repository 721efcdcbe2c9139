using System.IO.Compression;
using System.Xml;
using System.Xml.Linq;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads EPUB 2 and 3: a zip archive of XHTML files whose reading order is the spine of its package document.</summary>
internal static class EpubReader
{
    public static DocumentView Read(string name, byte[] bytes)
    {
        using var zip = new ZipArchive(ZipPackage.Open(name, bytes));
        var packagePath = Elements(Xml(zip, "META-INF/container.xml"), "rootfile").Select(e => Value(e, "full-path")).FirstOrDefault()
            ?? throw new UnreadableFileException("damaged: an EPUB without a package document");
        var package = Xml(zip, packagePath);
        var items = Elements(package, "item").ToLookup(e => Value(e, "id"));
        // Books without DRM list their obfuscated fonts here too.
        HashSet<string> encrypted = zip.GetEntry("META-INF/encryption.xml") is null ? []
            : [.. Elements(Xml(zip, "META-INF/encryption.xml"), "CipherReference")
                .Select(e => ZipPackage.Resolve("", Value(e, "URI")))];
        var chapters = Elements(package, "itemref").SelectMany(e => items[Value(e, "idref")])
            .Where(item => Value(item, "media-type").Contains("html", StringComparison.Ordinal))
            .Select(item => ZipPackage.Resolve(packagePath, Value(item, "href"))).Distinct();

        var document = new DocumentBuilder(name);
        foreach (var path in chapters)
        {
            var chapter = encrypted.Contains(path) ? throw new UnreadableFileException("a DRM-protected EPUB") : Bytes(zip, path);
            document.Append(HtmlReader.Read(path, chapter, isXhtml: true), levelsDown: 0);
        }
        document.SetTitle(Elements(package, "title").FirstOrDefault()?.Value);
        return document.Build();
    }

    private static byte[] Bytes(ZipArchive zip, string path)
    {
        using var entry = zip.GetEntry(path)?.Open() ?? throw new UnreadableFileException($"damaged: the EPUB has no {path}");
        using var bytes = new MemoryStream();
        entry.CopyTo(bytes);
        return bytes.ToArray();
    }

    private static XDocument Xml(ZipArchive zip, string path)
    {
        var text = new StringReader(TextDecoder.Decode(Bytes(zip, path)).TrimStart());
        using var reader = XmlReader.Create(text, new XmlReaderSettings { DtdProcessing = DtdProcessing.Ignore });
        return XDocument.Load(reader);
    }

    private static IEnumerable<XElement> Elements(XDocument xml, string name) => xml.Descendants().Where(e => e.Name.LocalName == name);

    private static string Value(XElement element, string attribute) => element.Attribute(attribute)?.Value ?? "";
}
