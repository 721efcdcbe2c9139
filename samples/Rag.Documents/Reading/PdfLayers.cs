using UglyToad.PdfPig;
using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Core;
using UglyToad.PdfPig.Graphics;
using UglyToad.PdfPig.Tokens;

namespace MiniMilvus.Rag.Reading;

/// <summary>Leaves out the layers that are off when a PDF is opened (ISO 32000, 8.11, "Optional content").</summary>
internal sealed class PdfLayers : PdfObjectReader
{
    private readonly HashSet<IToken?> _off = new(ReferenceEqualityComparer.Instance);

    public PdfLayers(PdfDocument pdf) : base(pdf)
    {
        var properties = Get(pdf.Structure.Catalog.CatalogDictionary, "OCProperties");
        var defaults = Get(properties, "D");
        if (Text(Get(defaults, "BaseState")) == "OFF")
        {
            _off.UnionWith(Items(Get(properties, "OCGs")));
            _off.ExceptWith(Items(Get(defaults, "ON")));
        }
        _off.UnionWith(Items(Get(defaults, "OFF")));
        _off.Remove(null);
        if (_off.Count > 0)
        {
            EraseHiddenForms(pdf);
        }
    }

    /// <summary>Whether an annotation or a form XObject belongs to a layer that is off.</summary>
    public bool Hides(DictionaryToken owner) => IsOff(Get(owner, "OC"));

    public List<Letter> Letters(Page page) => Displayed(page, page.Letters, content => content.Letters);

    public List<PdfPath> Paths(Page page) => Displayed(page, page.Paths, content => content.Paths);

    /// <summary>PdfPig does not report which form XObject drew a letter, so hidden ones are emptied before it reads a page.</summary>
    private void EraseHiddenForms(PdfDocument pdf)
    {
        var seen = new HashSet<IndirectReference>();
        var pending = new Stack<IToken?>([Get(pdf.Structure.Catalog.CatalogDictionary, "Pages")]);
        while (pending.TryPop(out var owner))
        {
            var kids = (Get(owner, "Kids") as ArrayToken)?.Data ?? [];
            var forms = (Get(Get(owner, "Resources"), "XObject") as DictionaryToken)?.Data.Values ?? [];
            foreach (var reference in kids.Concat(forms).OfType<IndirectReferenceToken>().Where(r => seen.Add(r.Data)))
            {
                var child = Resolve(reference);
                if (child is StreamToken { StreamDictionary: var form } && Text(Get(form, "Subtype")) == "Form" && Hides(form))
                {
                    pdf.Advanced.ReplaceIndirectObject(reference.Data, new StreamToken(form.Without(NameToken.Filter), "q Q"u8.ToArray()));
                    continue;
                }
                pending.Push((child as StreamToken)?.StreamDictionary ?? child);
            }
        }
    }

    private List<T> Displayed<T>(Page page, IEnumerable<T> all, Func<MarkedContentElement, IEnumerable<T>> itemsOf) where T : class
    {
        var hidden = new HashSet<T>(ReferenceEqualityComparer.Instance);
        var pending = new Stack<(MarkedContentElement Content, bool IsInHidden)>(page.GetMarkedContents().Select(c => (c, false)));
        while (pending.TryPop(out var next))
        {
            var isHidden = next.IsInHidden || (next.Content.Tag == "OC" && IsOff(next.Content.Properties));
            if (isHidden)
            {
                hidden.UnionWith(itemsOf(next.Content));
            }
            foreach (var child in next.Content.Children)
            {
                pending.Push((child, isHidden));
            }
        }
        return [.. all.Where(item => !hidden.Contains(item))];
    }

    /// <param name="layer">A layer, or a policy over several. Content with a visibility expression is kept.</param>
    private bool IsOff(IToken? layer)
    {
        var members = Items(Get(layer, "OCGs")).OfType<DictionaryToken>().ToList();
        if (members.Count == 0 || Get(layer, "VE") is not null)
        {
            return _off.Contains(layer);
        }
        return Text(Get(layer, "P")) switch
        {
            "AllOn" => members.Exists(_off.Contains),
            "AnyOff" => !members.Exists(_off.Contains),
            "AllOff" => !members.TrueForAll(_off.Contains),
            _ => members.TrueForAll(_off.Contains),
        };
    }
}
