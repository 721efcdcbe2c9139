using MiniMilvus.Client;
using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>An order for the server to sort by. Nulls sort lowest, as in LINQ. The key breaks ties, so that pages do not overlap.</summary>
internal sealed class SortOrder(ScalarField key, IEnumerable<(ScalarField Field, bool Ascending)> order)
{
    private readonly List<(ScalarField Field, bool Ascending)> _terms =
        [.. order.Append((Field: key, Ascending: true)).DistinctBy(term => term.Field.Name)];

    /// <summary>The columns that <see cref="After"/> needs.</summary>
    public List<string> Fields => _terms.ConvertAll(term => term.Field.Name);

    /// <summary>The value of <see cref="QueryParameters.OrderByFields"/>.</summary>
    public List<string> Terms => _terms.ConvertAll(term => $"{term.Field.Name}:{(term.Ascending ? "asc:nulls_first" : "desc:nulls_last")}");

    /// <summary>Restricts a filter to the rows after a page: <c>a &gt; 1 or (a == 1 and id &gt; 7)</c> if it ends with (1, 7).</summary>
    public FilterTemplate After(FilterTemplate filter, IReadOnlyList<FieldData> page)
    {
        var parameters = new Dictionary<string, object>(filter.Parameters);
        var later = "false";
        for (var i = _terms.Count - 1; i >= 0; i--)
        {
            var (field, ascending) = _terms[i];
            var last = field.ReadStored(page)[^1];
            if (last is not null)
            {
                parameters[$"last{i}"] = last;
            }

            var tied = last is null ? $"{field.Name} is null" : $"{field.Name} == {{last{i}}}";
            later = $"{Beyond(field.Name, ascending, last, $"{{last{i}}}")} or ({tied} and ({later}))";
        }

        return new FilterTemplate(filter.Text.Length == 0 ? later : $"({filter.Text}) and ({later})", parameters);
    }

    private static string Beyond(string field, bool ascending, object? last, string parameter) => (last, ascending) switch
    {
        (null, true) => $"{field} is not null",
        (null, false) or (true, true) => "false",

        // Filters cannot order booleans.
        (false, true) => $"{field} == true",
        (true, false) => $"{field} == false or {field} is null",
        (false, false) => $"{field} is null",
        (_, true) => $"{field} > {parameter}",
        (_, false) => $"{field} < {parameter} or {field} is null",
    };
}
