using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>Parses the options that query nodes apply, with Milvus's bounds and error messages.</summary>
internal static class SearchOptionsParser
{
    private const int ProbesMax = 65536;

    public static SearchOptions Parse(RequestParams parameters, MetricType metric, int topK)
    {
        var ef = Integer(parameters, "ef", int.MaxValue) ?? Integer(parameters, "search_list", int.MaxValue); // DiskANN's name for it.
        var options = new SearchOptions
        {
            Ef = ef is null ? 0 : Math.Max(ef.Value, topK),
            Probes = Integer(parameters, "nprobe", ProbesMax) ?? 0,
            Radius = parameters.Number("radius"),
            RangeFilter = parameters.Number("range_filter"),
            IgnoreGrowing = parameters.Flag("ignore_growing"),
        };
        var side = metric.IsDistance() ? "below" : "above";
        return options.RangeFilter is not { } inner ? options
            : options.Radius is not { } radius ? throw Invalid($"range_filter: expected a radius with it, found none")
            : (metric.IsDistance() ? inner < radius : inner > radius) ? options
            : throw Invalid($"range_filter: with {metric.Name()} expected it {side} the radius {radius}, found {inner}");
    }

    private static MiniMilvusException Invalid(FormattableString text) => MiniMilvusException.Invalid(FormattableString.Invariant(text));

    private static int? Integer(RequestParams parameters, string name, int high)
    {
        if (parameters.Text(name) is not { } text)
        {
            return null;
        }

        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value))
        {
            throw Invalid($"Type conflict in json: param '{name}' ({text}) should be integer");
        }

        return value >= 1 && value <= high
            ? (int)value
            : throw Invalid($"Out of range in json: param '{name}' ({value}) should be in range [1, {high}]");
    }
}
