using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>An enum is stored as its number, so filters and sorts order it as C# does, and a member can be renamed.</summary>
internal sealed class EnumType(Type type, ScalarType number) : ScalarType
{
    public override Type ValueType => type;

    public override object Encode(object value) => number.Encode(Convert.ChangeType(value, number.ValueType, CultureInfo.InvariantCulture));

    public override object Decode(object stored) => Enum.ToObject(type, number.Decode(stored));

    [DynamicDependency(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor, typeof(List<>))]
    [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = "The dependency keeps the constructor of List<T>.")]
    public override object DecodeAll(object[] stored, Type collectionType)
    {
        if (collectionType.IsArray)
        {
            var array = Array.CreateInstanceFromArrayType(collectionType, stored.Length);
            Array.ConvertAll(stored, Decode).CopyTo(array, 0);
            return array;
        }

        var list = (IList)Activator.CreateInstance(collectionType)!;
        foreach (var element in stored)
        {
            list.Add(Decode(element));
        }

        return list;
    }

    public override FieldSchema Schema(string name, bool isArray, bool isKey, bool isNullable) =>
        number.Schema(name, isArray, isKey, isNullable);

    public override FieldData Column(string name, bool isArray, object?[] stored) => number.Column(name, isArray, stored);

    public override object?[]? Read(FieldData column, bool isArray) => number.Read(column, isArray);
}
