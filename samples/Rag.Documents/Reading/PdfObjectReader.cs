using UglyToad.PdfPig;
using UglyToad.PdfPig.Tokens;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads raw PDF objects, for the features that PdfPig does not interpret.</summary>
internal abstract class PdfObjectReader(PdfDocument pdf)
{
    protected IToken? Get(IToken? dictionary, string key) => Resolve((dictionary as DictionaryToken)?.Data.GetValueOrDefault(key));

    protected IEnumerable<IToken?> Items(IToken? token) => token is ArrayToken array ? array.Data.Select(Resolve) : [token];

    // A reference to a missing object means null (ISO 32000, 7.3.10).
    protected IToken? Resolve(IToken? token) => token is IndirectReferenceToken to ? pdf.Structure.TokenScanner.Get(to.Data)?.Data : token;

    protected string? Text(IToken? token) => token switch
    {
        IDataToken<string> { Data: { Length: > 0 } text } => text,
        StreamToken stream => TextDecoder.Decode(
            stream.Decode(pdf.Structure.FilterProvider, pdf.Structure.TokenScanner).ToArray(), "iso-8859-1"), // close to PDFDocEncoding
        _ => null,
    };
}
