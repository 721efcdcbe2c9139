using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Tests.Expressions;

public sealed class FilterFieldsTests
{
    private static readonly CollectionSchema s_schema = FilterParserTests.Dynamic;

    [Fact]
    public void Every_kind_of_node_reports_its_fields()
    {
        (FilterExpression Filter, string Fields)[] cases =
        [
            (new ConstantFilter(true), ""),
            (Parse("random_sample(0.5)"), ""),
            (Parse("age > 1 and (ok or age < 9)"), "age ok"),
            (Parse("price > 1 or undeclared == 2"), "price $meta"),
            (new NotFilter(Parse("age > 1")), "age"),
            (Parse("age < id"), "age id"),
            (Parse("id in [1, 2]"), "id"),
            (Parse("name like 'a%b'"), "name"),
            (Parse("starts_with(name, body)"), "name body"),
            (Parse("age is null"), "age"),
            (Parse("exists doc['a']['b']"), "doc"),
            (Parse("json_contains(tags, 1)"), "$meta"),
            (new SpatialFilter(Field("name"), SpatialPredicate.IsValid), "name"),
            (Parse("text_match(body, 'a')"), "body"),
            (Parse("phrase_match(body, 'a b')"), "body"),
        ];

        Assert.Empty(SubclassesOf<FilterExpression>().Except(cases.Select(c => c.Filter.GetType())));
        Assert.All(cases, c => Assert.Equal(c.Fields, NamesIn(c.Filter)));
        Assert.Empty(FilterFields.Of(null));
    }

    [Fact]
    public void Every_kind_of_operand_reports_its_fields()
    {
        var json = new JsonOperand(s_schema.Find("doc")!, []);
        (FilterOperand Operand, string Fields)[] cases =
        [
            (new ConstantOperand(FilterValue.Null), ""),
            (new ArrayLiteral([]), ""),
            (Field("age"), "age"),
            (json, "doc"),
            (new IntervalOperand(Field("id"), default!), "id"),
            (new ArithmeticOperand(Field("age"), ArithmeticOperator.Add, json), "age doc"),
            (new ArrayLengthOperand(json), "doc"),
            (new StringToDoubleOperand(json), "doc"),
        ];

        Assert.Empty(SubclassesOf<FilterOperand>().Except(cases.Select(c => c.Operand.GetType())));
        Assert.All(cases, c => Assert.Equal(c.Fields, NamesIn(new IsNullFilter(c.Operand))));
    }

    private static IEnumerable<Type> SubclassesOf<T>() =>
        typeof(T).Assembly.GetTypes().Where(t => t.IsSubclassOf(typeof(T)) && !t.IsAbstract);

    private static FilterExpression Parse(string text) => FilterExpression.Parse(text, s_schema)!;

    private static FieldOperand Field(string name) => new(s_schema.Find(name)!);

    private static string NamesIn(FilterExpression filter) => string.Join(' ', FilterFields.Of(filter).Select(f => s_schema.Find(f)!.Name));
}
