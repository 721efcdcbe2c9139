using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Storage.Catalog;
using NodaTime;

namespace MiniMilvus.Proxy.Reading;

/// <summary>Parses the filters of reads, and keeps those that repeat.</summary>
internal sealed class FilterCache
{
    private readonly PlanCache<ReadFilter> _filters = new();

    /// <summary>A filter with template values is not cached, because the parser folds the values into the tree.</summary>
    public ReadFilter Parse(string text, CollectionRecord collection, MapField<string, TemplateValue> templates, DateTimeZone zone)
    {
        return templates.Count > 0 ? ParseText() : _filters.GetOrParse(collection, [text, zone.Id], ParseText);

        ReadFilter ParseText() => ReadFilter.Of(FilterText.Parse(text, collection, templates, zone));
    }
}
