using System.Globalization;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>Queries.</content>
public sealed partial class MilvusCollection
{
    /// <summary>The rows that match a filter, as columns. An empty filter requires a limit.</summary>
    public async Task<IReadOnlyList<FieldData>> QueryAsync(
        string expression, QueryParameters? parameters = null, CancellationToken cancellationToken = default)
    {
        parameters ??= new QueryParameters();
        var guarantee = ReadGuarantee.Of(parameters.ConsistencyLevel, parameters.GuaranteeTimestamp, _client.LastWrite);
        var request = NewQuery(expression, parameters, guarantee);
        Add(request.QueryParams, "limit", Text(parameters.Limit));
        Add(request.QueryParams, "offset", Text(parameters.Offset));
        var response = await _client.Service.QueryAsync(request, _client.Options(cancellationToken)).ConfigureAwait(false);
        return [.. response.FieldsData.Select(ScalarColumns.FromWire)];
    }

    /// <summary>Counts the rows that match a filter, or all rows if it is empty.</summary>
    public async Task<long> CountAsync(
        string expression = "", ConsistencyLevel? consistencyLevel = null, CancellationToken cancellationToken = default)
    {
        var parameters = new QueryParameters { OutputFields = { "count(*)" }, ConsistencyLevel = consistencyLevel };
        return (await QueryAsync(expression, parameters, cancellationToken).ConfigureAwait(false)).Column<long>("count(*)").Data[0];
    }

    /// <summary>The rows with these primary keys, as columns.</summary>
    public Task<IReadOnlyList<FieldData>> GetAsync(
        string primaryKeyField, IEnumerable<long> ids, QueryParameters? parameters = null, CancellationToken cancellationToken = default) =>
        QueryAsync($"{primaryKeyField} in [{string.Join(", ", ids.Select(id => id.ToString(CultureInfo.InvariantCulture)))}]", parameters,
            cancellationToken);

    /// <summary>The rows with these primary keys, as columns.</summary>
    public Task<IReadOnlyList<FieldData>> GetAsync(
        string primaryKeyField, IEnumerable<string> ids, QueryParameters? parameters = null,
        CancellationToken cancellationToken = default) =>
        QueryAsync($"{primaryKeyField} in [{string.Join(", ", ids.Select(Filter.Quote))}]", parameters, cancellationToken);

    private QueryRequest NewQuery(string expression, QueryParameters parameters, ReadGuarantee guarantee)
    {
        var request = new QueryRequest
        {
            CollectionName = Name,
            Expr = expression,
            ConsistencyLevel = guarantee.Level,
            GuaranteeTimestamp = guarantee.Timestamp,
            UseDefaultConsistency = guarantee.UseDefault,
        };
        request.ExprTemplateValues.AddTemplates(parameters.FilterTemplates);
        request.OutputFields.AddRange(parameters.OutputFields);
        request.PartitionNames.AddRange(parameters.PartitionNames);
        Add(request.QueryParams, "order_by_fields", parameters.OrderByFields.Count > 0 ? string.Join(',', parameters.OrderByFields) : null);
        return request;
    }
}
