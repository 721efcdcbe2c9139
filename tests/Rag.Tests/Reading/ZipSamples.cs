using System.IO.Compression;
using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>Builds minimal zip-based documents from their XML.</summary>
internal static class ZipSamples
{
    public const string Schemas = "http://schemas.openxmlformats.org";
    public const string RelationshipNamespace = $"{Schemas}/officeDocument/2006/relationships";

    public static byte[] Zip(params (string Name, string Text)[] entries)
    {
        using var bytes = new MemoryStream();
        using (var zip = new ZipArchive(bytes, ZipArchiveMode.Create))
        {
            foreach (var (name, text) in entries)
            {
                using var entry = zip.CreateEntry(name, CompressionLevel.Fastest).Open();
                entry.Write(Encoding.UTF8.GetBytes(text));
            }
        }
        return bytes.ToArray();
    }

    /// <summary>An Office package whose first part is the main one. A part without a type is a list of relationships.</summary>
    public static byte[] Office(params (string Name, string? Type, string Xml)[] parts) => Zip(
    [
        ("[Content_Types].xml", $"<Types xmlns='{Schemas}/package/2006/content-types'>"
            + "<Default Extension='rels' ContentType='application/vnd.openxmlformats-package.relationships+xml'/>"
            + string.Concat(parts.Where(p => p.Type is not null).Select(p =>
                $"<Override PartName='/{p.Name}' ContentType='application/vnd.openxmlformats-officedocument.{p.Type}+xml'/>"))
            + "</Types>"),
        ("_rels/.rels", Relationships(("officeDocument", parts[0].Name))),
        .. parts.Select(p => (p.Name, p.Xml)),
    ]);

    /// <summary>The ids are r0, r1 and so on.</summary>
    public static string Relationships(params (string Type, string Target)[] targets) =>
        $"<Relationships xmlns='{Schemas}/package/2006/relationships'>"
        + string.Concat(targets.Select((t, i) => $"<Relationship Id='r{i}' Type='{RelationshipNamespace}/{t.Type}' Target='{t.Target}'/>"))
        + "</Relationships>";

    /// <summary>Each block as "kind page-or-line: text".</summary>
    public static List<string> Blocks(string name, byte[] bytes)
    {
        var document = DocumentReader.Read(name, bytes);
        return [.. document.Blocks.Select(b => $"{b.Kind} {b.Page ?? b.Line}: {document.CleanText.Substring(b.Start, b.Length)}")];
    }

    public static string Reason(string name, byte[] bytes) =>
        Assert.Throws<UnreadableFileException>(() => DocumentReader.Read(name, bytes)).Message;
}
